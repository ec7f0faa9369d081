// Package testserver takes the place of the one in k8s.io/apiserver (tests/kine/conformance.py).
// Each test gets a node of rq and an rq-kine of its own.
package testserver

import (
	"context"
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
)

func freeAddresses(t testing.TB) (addresses [3]string) {
	for i := range addresses {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		addresses[i] = listener.Addr().String()
	}
	return addresses
}

func run(t testing.TB, setting string, arguments ...string) {
	command := exec.Command(os.Getenv(setting), arguments...)
	command.Stderr = t.Output()
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = command.Process.Signal(syscall.SIGTERM)
		if err := command.Wait(); err != nil {
			t.Errorf("%s: %v", command.Path, err)
		}
	})
}

func RunEtcd(t testing.TB, options ...func(*embed.Config)) *kubernetes.Client {
	config := &embed.Config{WatchProgressNotifyInterval: 5 * time.Second}
	for _, apply := range options {
		apply(config)
	}
	free := freeAddresses(t)
	run(t, "RQ_TEST_RQD", "-log-level", "warning", "-http-addr", free[0], "-raft-addr", free[1], t.TempDir()+"/rq")
	run(t, "RQ_TEST_KINE", "-nodes", free[0], "-plain", "-listen", free[2], "-progress-interval", config.WatchProgressNotifyInterval.String())
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if connection, err := net.Dial("tcp", free[2]); err == nil {
			connection.Close()
			break
		}
	}
	client, err := kubernetes.New(clientv3.Config{Endpoints: free[2:], Logger: zap.NewNop(), Context: context.Background(),
		DialTimeout: time.Minute, DialOptions: []grpc.DialOption{grpc.WithBlock()}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	recorder := storagetesting.NewKubernetesRecorder(client.Kubernetes)
	client.KV = storagetesting.NewKVRecorder(client.KV, recorder)
	client.Kubernetes = recorder
	return client
}
