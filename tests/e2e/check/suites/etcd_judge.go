// SPDX-License-Identifier: Apache-2.0

//go:build go1.27

// etcd_judge etcd|kubernetes: sends that traffic of etcd's robustness tests to the empty store of ETCDCTL_ENDPOINTS
// until SIGTERM, and gives the history to their model. It supplies what they lack here: TLS, and the order of writes.
package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
	"golang.org/x/time/rate"
)

const requestsPerSecond = 150

var logger = zap.NewExample(zap.IncreaseLevel(zap.WarnLevel))

func require(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	require(err)
	return value
}

func relay(plain net.Conn, member string, config *tls.Config) {
	defer plain.Close()
	secure, err := tls.DialWithDialer(&net.Dialer{Timeout: 2 * time.Second}, "tcp", member, config)
	if err != nil {
		return
	}
	go func() {
		io.Copy(secure, plain)
		secure.Close()
	}()
	io.Copy(plain, secure)
}

// Returns an address without TLS for each member.
func startRelays() (addresses []string) {
	pair := must(tls.LoadX509KeyPair(os.Getenv("ETCDCTL_CERT"), os.Getenv("ETCDCTL_KEY")))
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool(), NextProtos: []string{"h2"}}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("ETCDCTL_CACERT"))))
	for url := range strings.SplitSeq(os.Getenv("ETCDCTL_ENDPOINTS"), ",") {
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		addresses = append(addresses, listener.Addr().String())
		go func() {
			for {
				go relay(must(listener.Accept()), strings.TrimPrefix(url, "https://"), config)
			}
		}()
	}
	return addresses
}

func record(kind traffic.Traffic, members []string) []report.ClientReport {
	ctx := context.Background()
	stop, _ := signal.NotifyContext(ctx, syscall.SIGTERM)
	ids, start := identity.NewIDProvider(), time.Now()
	users, observers := client.NewSet(ids, start), client.NewSet(ids, start)
	require(traffic.CheckEmptyDatabaseAtStart(ctx, logger, members, users))

	var using, observing sync.WaitGroup
	last := make(chan int64, 1)
	observing.Go(func() {
		require(client.CollectClusterWatchEvents(ctx, client.CollectClusterWatchEventsParam{
			Lg: logger, Endpoints: members, ClientSet: observers, MaxRevisionChan: last}))
	})
	// The search for an order grows exponentially with the number of clients.
	writers := traffic.KeyValue{MemberClientCount: len(members), ClusterClientCount: 1}
	watchers := traffic.Watch{MemberClientCount: len(members)}
	pace := rate.NewLimiter(requestsPerSecond, requestsPerSecond)
	keys, objects := traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
	require(traffic.SimulateKeyValueTraffic(ctx, &using, &writers, members, users, kind, traffic.RunTrafficLoopParam{
		Finish: stop.Done(), QPSLimiter: pace, KeyStore: keys, Storage: objects, IDs: ids,
		LeaseIDStorage: identity.NewLeaseIDStorage(), NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(3)}))
	require(traffic.SimulateWatchTraffic(ctx, &using, &watchers, members, users, kind, traffic.RunWatchLoopParam{
		Finish: stop.Done(), QPSLimiter: pace, KeyStore: keys, Storage: objects, Config: traffic.WatchDefault, Logger: logger}))
	require(traffic.SimulateCompactionTraffic(ctx, &using, &traffic.CompactionDefault, members, users, kind, traffic.RunCompactLoopParam{
		Finish: stop.Done(), Period: time.Second}))
	using.Wait()

	// Each member must report this write, which no compaction can hide.
	last <- must(must(users.NewClient(members)).Put(ctx, "last", "write")).Header.Revision
	observing.Wait()
	return append(users.Reports(), observers.Reports()...)
}

type history struct {
	operations []porcupine.Operation
	answered   map[int64][]porcupine.Operation // Writes, by the revision of their answer.
	unanswered []model.EtcdRequest             // Writes that may or may not have taken effect.
	events     map[int64][]model.Event
}

func readHistory(reports []report.ClientReport) *history {
	h := &history{answered: map[int64][]porcupine.Operation{}, events: map[int64][]model.Event{}}
	for _, r := range reports {
		h.operations = append(h.operations, r.KeyValue...)
		for _, watch := range r.Watch {
			for _, response := range watch.Responses {
				for _, e := range response.Events {
					h.events[e.Revision] = append(h.events[e.Revision], e.Event)
				}
			}
		}
	}
	slices.SortFunc(h.operations, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	for _, op := range h.operations {
		request, response := op.Input.(model.EtcdRequest), op.Output.(model.MaybeEtcdResponse)
		switch {
		case request.IsRead():
		case response.Error != "":
			h.unanswered = append(h.unanswered, request)
		default:
			h.answered[response.Revision] = append(h.answered[response.Revision], op)
		}
	}
	return h
}

// Whether the step between two states changes just the keys of the events, to their values.
func causes(before, after model.EtcdState, events []model.Event) bool {
	for i, key := range after.Keys {
		at := slices.IndexFunc(events, func(e model.Event) bool { return e.Key == key })
		value := after.KeyValues[i]
		changed := value != before.KeyValues[i]
		if changed != (at >= 0) {
			return false
		}
		if changed && cmp.Or(value, &model.ValueRevision{}).Value != events[at].Value {
			return false
		}
	}
	return len(events) > 0
}

// The write that made the next revision. Events count only if no answer names it, since watches are under test too.
func (h *history) nextWrite(state model.EtcdState) (model.EtcdRequest, error) {
	revision := state.Revision + 1
	for _, op := range h.answered[revision] {
		request := op.Input.(model.EtcdRequest)
		after, response := state.Step(request)
		if request.Type == model.Txn && after.Revision == revision && model.Match(response, op.Output.(model.MaybeEtcdResponse)) {
			return request, nil
		}
	}
	// The answer to a revocation does not say whether it has deleted anything.
	var candidates []model.EtcdRequest
	for _, op := range h.answered[revision] {
		if request := op.Input.(model.EtcdRequest); request.Type == model.LeaseRevoke {
			candidates = append(candidates, request)
		}
	}
	for _, request := range append(candidates, h.unanswered...) {
		if after, _ := state.Step(request); causes(state, after, h.events[revision]) {
			return request, nil
		}
	}
	return model.EtcdRequest{}, fmt.Errorf("no request explains revision %d with the events %v", revision, h.events[revision])
}

// Stands in for etcd's log. Grants and compactions make no revision, so they go where they exclude nothing.
func (h *history) orderWrites(lastRevision int64) (writes []model.EtcdRequest) {
	state := model.DeterministicModel(model.ModelKeys(h.operations)).Init().(model.EtcdState)
	apply := func(request model.EtcdRequest) {
		writes = append(writes, request)
		state, _ = state.Step(request)
	}
	for _, op := range h.operations {
		if request := op.Input.(model.EtcdRequest); request.Type == model.LeaseGrant {
			apply(request)
		}
	}
	for state.Revision < lastRevision {
		apply(must(h.nextWrite(state)))
	}
	for _, request := range h.unanswered {
		if request.Type == model.Compact {
			apply(request)
		}
	}
	return writes
}

// Each failed write doubles the states of the search. Taking those without a trace as lost can only make the check stricter.
func dropLostWrites(reports []report.ClientReport, writes []model.EtcdRequest) {
	for i := range reports {
		reports[i].KeyValue = slices.DeleteFunc(reports[i].KeyValue, func(op porcupine.Operation) bool {
			return op.Output.(model.MaybeEtcdResponse).Error != "" && !slices.Contains(writes, op.Input.(model.EtcdRequest))
		})
	}
}

func main() {
	kind := map[string]traffic.Traffic{"etcd": traffic.EtcdPutDeleteLease, "kubernetes": traffic.Kubernetes}[os.Args[1]]
	traffic.RequestTimeout = time.Second // For a busy machine.
	reports := record(kind, startRelays())
	h, lastRevision := readHistory(reports), report.OperationsMaxRevision(reports)
	fmt.Printf("%d requests, %d revisions, %d failed writes\n", len(h.operations), lastRevision, len(h.unanswered))
	writes := h.orderWrites(lastRevision)
	dropLostWrites(reports, writes)
	config := validate.Config{ExpectRevisionUnique: kind.ExpectUniqueRevision()}
	result := validate.ValidateAndReturnVisualize(logger, config, reports, writes, 2*time.Minute)
	require(result.Error())
	fmt.Printf("linearization: %s, watches: %s, old revisions: %s\n", result.Linearization.Status, result.Watch.Status, result.Serializable.Status)
}
