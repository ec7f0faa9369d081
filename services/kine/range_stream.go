package main

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// chunkBytes is the size at which a chunk of a streamed range ends.
const chunkBytes = 1 << 20

// streamRanges answers RangeStream, which Kubernetes uses for lists from 1.37 on, with the result of Range in chunks.
//
// The RangeStream of kine 0.18.0 is wrong for a range that exceeds its limit. It reports the revision of a later count, so a
// watch from there misses changes.
func streamRanges(service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if info.FullMethod != pb.KV_RangeStream_FullMethodName {
		return next(service, stream)
	}
	request := new(pb.RangeRequest)
	if err := stream.RecvMsg(request); err != nil {
		return err
	}
	result, err := service.(pb.KVServer).Range(stream.Context(), request)
	if err != nil {
		return err
	}
	for {
		count := 0
		for size := 0; count < len(result.Kvs) && size < chunkBytes; count++ {
			size += len(result.Kvs[count].Key) + len(result.Kvs[count].Value)
		}
		if count == len(result.Kvs) { // only the last chunk has the header, More and Count
			return stream.SendMsg(&pb.RangeStreamResponse{RangeResponse: result})
		}
		if err := stream.SendMsg(&pb.RangeStreamResponse{RangeResponse: &pb.RangeResponse{Kvs: result.Kvs[:count]}}); err != nil {
			return err
		}
		result.Kvs = result.Kvs[count:]
	}
}
