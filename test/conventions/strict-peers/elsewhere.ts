import type { Elsewhere } from '../parts.ts';

export default {
  tests: {
    balancer: { 'parses the examples in the specification': 'balancer/keys/proxy-header.test.ts' },
    'balancer/layers': {
      'writes the configured cookie attributes': 'balancer/layers/sessions/cookie-sessions.test.ts',
    },
    'balancer/node': {
      'precedes the data and, for a listener on %s, contains the address %s': 'traffic/tcp/tcp-proxy.test.ts',
    },
    'health/node': {
      'queries AAAA records, and yields bracketed addresses in RFC 5952 form': 'traffic/health/dns-endpoints.test.ts',
    },
    'http/node': {
      'gets `Content-Length: 0` instead of chunked encoding when it has no body': 'traffic/http/proxy-headers.test.ts',
      "is sent with the server's host, since many servers refuse an empty Host": 'traffic/http/proxy-peers.test.ts',
    },
    resilience: { 'returns the decision and RateLimit headers': 'traffic/resilience/limits/result.test.ts' },
    rpc: { 'writes what protobufjs reads': 'traffic/rpc/protobuf/messages.test.ts' },
    'rpc/grpc': {
      'has the gRPC headers, the authority and the metadata, which cannot override them':
        'traffic/rpc/grpc/client-answers.test.ts',
    },
    'rpc/http': {
      '`httpClient` sends its timeout in the `timeout-ms` header, rounded up': 'traffic/rpc/http-client.test.ts',
      'have their details in base64 without padding': 'traffic/rpc/connect/unary.test.ts',
    },
    kubernetes: {
      'creates a missing Lease with zero transitions and microsecond timestamps':
        'services/kubernetes/protocol.test.ts',
      'trusts an intermediate CA without its root, but not a sibling intermediate':
        'traffic/kubernetes/connect.system.test.ts',
      'puts an IPv6 address in brackets': 'traffic/kubernetes/connect.system.test.ts',
    },
    'session-token': { 'round-trip through a canonical printable string': 'replication/session-token/token.test.ts' },

    'transport/tcp': {
      'TCP with TLS connects to %s through a router that %s SNI': 'transport/server-name.test.ts',
      'TCP with TLS alternates SNI only until the peer responds, and omits a trailing dot':
        'transport/server-name.test.ts',
    },
    'transport/udp': { 'maps an IPv4 address for an IPv6 socket': 'transport/udp-peers.test.ts' },
    sql: {
      'is refused before any statement if the server misreads its escapes': 'engines/sql/driver-checks.test.ts',
    },

    'coordination/etcd': {
      'a session rounds its TTL up, uses the granted TTL, and is lost when a renewal returns no TTL':
        'services/coordination/etcd/engine.test.ts',
    },
    'coordination/consul': {
      'every read requests consistent mode': 'services/coordination/consul/requests.test.ts',
      'a session is created with `delete` behavior, a TTL and no health checks':
        'services/coordination/consul/requests.test.ts',
    },
    'coordination/redis': {
      '`redirectOf` parses a MOVED error that has an IPv6 address or only a port': 'engines/redis/connection.test.ts',
    },
    'coordination/etcd-gateway': {
      'the recorded transcript matches a real etcd server': 'services/coordination/etcd-gateway/twin.system.test.ts',
    },
    'coordination/etcd-server': {
      'returns the same responses as etcd': 'services/coordination/etcd-server/twin.system.test.ts',
    },
    'stream/kafka': {
      'joins with `ttlMs` as its session timeout, and adds `drainMs` for a rebalance':
        'services/stream/kafka/engine.test.ts',
    },
    'stream/nats': {
      'the NATS engine escapes %j in record ids, keys and headers': 'services/stream/nats/format.test.ts',
    },
    transaction: { 'escapes each character that could end or split a name': 'services/transaction/xa/engines.test.ts' },
    'transaction/rabbitmq': {
      'sends persistent, mandatory messages to %j, including after a reconnect':
        'services/transaction/rabbitmq/rabbitmq.test.ts',
    },
    app: { 'connects through a pooler that refuses a search path': 'services/app/hosted.system.test.ts' },
    metrics: {
      'picks the format and content type from the Accept header for %s': 'tools/metrics/format.test.ts',
      'accepts escaped strings and every metric type': 'tools/metrics/promtool.system.test.ts',
    },
  },

  exempt: {
    'it sends nothing': `core id id/node clock codec quorum quorum/analysis config config/node hashing hashing/node hashing/sharding
      detector health cache merge merge/ranges storage/memory storage/file storage/encrypted testing state/testing app/testing`,
    'it talks only to quorate, over a transport': `host host/sessions raft raft/core zab paxos paxos/core primary-backup state state/node
      membership membership/node merge/replica clock/broadcast detector/heartbeats cache/fleet shards transaction/commit
      coordination/embedded coordination/node jobs/embedded jobs/node stream/embedded stream/node`,
    'both ends are quorate, and nothing between them reads the messages':
      'transport/memory transport/worker transport/gossip transport/custom',
    "the platform's WebSocket writes the handshake and the frames": 'transport/websocket',
    'it reaches servers only through an engine that has its own entry': 'coordination jobs stream cli',
    'it sends only statements through `sql`, and its tests run them on real servers':
      'coordination/sql jobs/sql stream/sql replicas',
    'it serves the responses of `inspect` through `http/node`': 'inspect/node',
  },
} satisfies Elsewhere;
