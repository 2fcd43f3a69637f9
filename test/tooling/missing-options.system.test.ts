import { expect, it } from 'vitest';
import * as balancer from 'quorate/balancer';
import * as layers from 'quorate/balancer/layers';
import * as clock from 'quorate/clock';
import * as broadcast from 'quorate/clock/broadcast';
import * as config from 'quorate/config';
import * as detector from 'quorate/detector';
import * as heartbeats from 'quorate/detector/heartbeats';
import * as hashing from 'quorate/hashing';
import * as health from 'quorate/health';
import * as healthNode from 'quorate/health/node';
import * as http from 'quorate/http';
import * as httpNode from 'quorate/http/node';
import * as sessions from 'quorate/host/sessions';
import * as membershipNode from 'quorate/membership/node';
import * as paxos from 'quorate/paxos';
import * as quorum from 'quorate/quorum';
import * as raft from 'quorate/raft';
import * as resilience from 'quorate/resilience';
import * as gossip from 'quorate/transport/gossip';
import * as tcp from 'quorate/transport/tcp';
import * as udp from 'quorate/transport/udp';
import * as webSocket from 'quorate/transport/websocket';
import * as webSocketNode from 'quorate/transport/websocket/node';
import * as worker from 'quorate/transport/worker';
import * as zab from 'quorate/zab';

type Module = Readonly<Record<string, unknown>>;

/** For each module: the exports that require options, and the arguments that precede the options. */
const calls: readonly (readonly [Module, Readonly<Record<string, readonly unknown[]>>])[] = [
  [balancer, { ConsistentHashing: [[]], NginxIpHash: [[]], deterministicAperture: [[]], clientAddress: [{}] }],
  [layers, { Backups: [], CookieSessions: [{}], PreferLocal: [], PriorityLevels: [], RequestScheduler: [] }],
  [layers, { TwoLevels: [], ConnectionLimits: [new balancer.RoundRobin()], hedged: [new balancer.RoundRobin(), {}] }],
  [clock, { LamportClock: [] }],
  [broadcast, { CausalBroadcast: [] }],
  [config, { openConfig: [] }],
  [detector, { ChenNfdS: [] }],
  [heartbeats, { Heartbeats: [], HeartbeatMachine: [] }],
  [hashing, { AnchorHash: [[]], KetamaRing: [[]] }],
  [health, { HealthChecks: [] }],
  [healthNode, { dnsEndpoints: [] }],
  [http, { balancedFetch: [] }],
  [membershipNode, { openMembership: [] }],
  [httpNode, { reverseProxy: [] }],
  [sessions, { withSessions: [], openSession: [], sessionLimits: [] }],
  [paxos, { RegisterNode: [], RegisterMachine: [], PaxosNode: [], MultiPaxosNode: [] }],
  [quorum, { sloppyQuorum: [() => null, quorum.majority(['a'])] }],
  [resilience, { RateLimiter: [], LeakyQueue: [], TimeLimit: [], Fallback: [], Bulkhead: [] }],
  [resilience, { Degradation: [], Failover: [], RedisRateLimiter: [], DividedRateLimiter: [] }],
  [raft, { RaftNode: [] }],
  [zab, { ZabNode: [] }],
  [tcp, { openTcpTransport: [] }],
  [gossip, { openGossipTransport: [] }],
  [udp, { openUdpTransport: [] }],
  [webSocket, { openWebSocketTransport: [] }],
  [webSocketNode, { openWebSocketTransport: [] }],
  [worker, { openPortTransport: [] }],
];
const each = calls.flatMap(([module, names]) =>
  Object.entries(names).map(([name, before]) => [name, before, module[name]] as const),
);

it.each(each)(
  'calling %s without options throws an error that names the required options',
  async (_, before, callee) => {
    const call = async (): Promise<unknown> => {
      const { open } = callee as { readonly open?: (...values: unknown[]) => unknown };
      if (open !== undefined) return open.call(callee);
      const isClass = String(callee).startsWith('class');
      return isClass
        ? Reflect.construct(callee as never, before)
        : (callee as (...all: unknown[]) => unknown)(...before);
    };
    await expect(call()).rejects.toMatchObject({
      code: 'invalid-option',
      message: expect.stringMatching(
        /^(options|limits|proposer|stateMachine) is undefined; it must be .* (with|of|such as) /,
      ),
    });
  },
);
