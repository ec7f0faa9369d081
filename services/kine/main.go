// rq-kine offers etcd's API to Kubernetes, and keeps the keys in a cluster of rq. It is kine's server with a driver for rq.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/k3s-io/kine/pkg/server"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	"rq/services/kine/client"
	"rq/services/kine/settings"
	"rq/services/kine/table"
)

var version = "unreleased" // build-package sets it

const (
	// The API server asks a newer etcd for its progress, and then lists from its own cache. kine sends that answer beside
	// the events, in no order with them. With this version the API server lists from the database (docs/internals/tools.md#rq-kine).
	etcdVersion = "3.5.12"
	// etcd's limit for a request, and its margin.
	requestBytes = 2 << 20
	exitConfig   = 78
)

func main() {
	log.SetFlags(0)
	if os.Getenv("JOURNAL_STREAM") == "" {
		log.SetFlags(log.LstdFlags | log.Lmicroseconds)
	}
	s, err := settings.Parse(os.Args[1:], os.Stdout)
	if errors.Is(err, flag.ErrHelp) {
		return
	} else if err != nil {
		fmt.Fprintf(os.Stderr, "rq-kine: %v\n", err)
		os.Exit(exitConfig)
	} else if s.Version {
		fmt.Println("rq-kine", version)
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := serve(ctx, s); err != nil && ctx.Err() == nil {
		log.Printf("rq-kine ends: %v", err)
		if errors.As(err, &client.Refusal{}) {
			os.Exit(exitConfig)
		}
		os.Exit(1)
	}
}

func serve(stopped context.Context, s *settings.Settings) error {
	options := []grpc.ServerOption{grpc.MaxRecvMsgSize(requestBytes), grpc.MaxSendMsgSize(math.MaxInt32), grpc.StreamInterceptor(streamRanges),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true})}
	scheme := "http"
	if !s.Plain {
		config, err := settings.OwnCertificate(s.CertDir)
		if err != nil {
			return fmt.Errorf("-cert-dir: %w", err)
		}
		scheme, options = "https", append(options, grpc.Creds(credentials.NewTLS(config)))
	}
	// The port opens before rq is asked, so a client's connection waits in the backlog during an election.
	// Each refused connection would lengthen gRPC's backoff (docs/internals/tools.md#rq-kine).
	listener, err := net.Listen("tcp", s.Listen)
	if err != nil {
		return fmt.Errorf("%w. Stop the program that has the port, or choose another one with -listen", err)
	}
	keys, err := table.Open(stopped, client.New(s.Cluster))
	if err != nil {
		return err
	}

	// The table outlives the signal, so that writes under way get their answers.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ended := make(chan error, 2)
	go func() { ended <- keys.Run(ctx) }()
	driver := &backend{table: keys, vacuumLimit: s.VacuumLimit}
	if err := driver.Start(stopped); err != nil {
		return err
	}
	etcd := grpc.NewServer(options...)
	server.New(driver, scheme, s.ProgressInterval, etcdVersion).Register(etcd)
	go func() { ended <- etcd.Serve(listener) }()
	log.Printf("rq-kine %s is ready at %s://%s, at revision %d.", version, scheme, listener.Addr(), keys.Followed())
	tellSystemd("READY=1")

	select {
	case err := <-ended:
		return err
	case <-stopped.Done():
		go etcd.GracefulStop() // which would wait for watches for ever
		time.Sleep(250 * time.Millisecond)
		return nil
	}
}

func tellSystemd(state string) {
	if socket := os.Getenv("NOTIFY_SOCKET"); socket != "" {
		connection, err := net.Dial("unixgram", socket)
		if err == nil {
			defer connection.Close()
			_, err = connection.Write([]byte(state))
		}
		if err != nil {
			log.Printf("systemd can't be told %s: %v", state, err)
		}
	}
}
