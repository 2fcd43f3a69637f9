import type { Question } from '../balancer/subject.ts';
import { Child } from '../child.ts';
import type { Case, Suite } from '../harness.ts';
import { peer } from '../peers.ts';

/*
 * Measures a balancer's CPU time per request (`pick` plus `done`), with two requests per node in flight that complete
 * in random order. Some load-aware strategies are also measured for `pick` alone, because peers do not track
 * completion.
 *
 * Weighted strategies get weights of 1 to 4, and the others equal weights. Moleculer receives its endpoint list on
 * every call. For undici, the time covers `BalancedPool.dispatch` with upstreams that do nothing.
 */
const COUNTS = [10, 100, 1000];

const program = new URL('../balancer/subject.ts', import.meta.url);

/** Each entry has the case name, the subject in `balancer/subject.ts`, and the peer package if any. */
const SUBJECTS: readonly (readonly [name: string, subject: string, peer?: string])[] = [
  ['round robin', 'RoundRobin'],
  ['round robin', 'moleculer RoundRobin', 'moleculer'],
  ['round robin', 'undici BalancedPool', 'undici'],
  ['smooth weighted round robin', 'SmoothWeightedRoundRobin'],
  ['static round robin', 'StaticRoundRobin'],
  ['earliest deadline first', 'EarliestDeadlineFirst'],
  ['random', 'Random'],
  ['random', 'moleculer Random', 'moleculer'],
  ['random', 'load-balancers RandomBalancer', 'load-balancers'],
  ['weighted random', 'WeightedRandom'],
  ['least connections', 'LeastConnections'],
  ["nginx's least connections", 'NginxLeastConnections'],
  ['least outstanding', 'LeastOutstanding'],
  ['power of two choices', 'PowerOfTwoChoices'],
  ['power of two choices', 'load-balancers P2cBalancer', 'load-balancers'],
  ['peak EWMA', 'PeakEwma'],
  ['peak EWMA, with a clock that costs nothing', 'PeakEwma, idle clock'],
  ['latency quantile', 'LatencyQuantile'],
  ['consistent hashing', 'ConsistentHashing'],
  ['consistent hashing', 'moleculer Shard', 'moleculer'],
  ["nginx's IP hash", 'NginxIpHash'],
];

/** The strategies that are also measured for `pick` alone. */
const PICK_ONLY_SUBJECTS: readonly string[] = ['LeastConnections', 'PowerOfTwoChoices', 'PeakEwma'];

function casesOf([name, subject, peerName]: (typeof SUBJECTS)[number], part: Question['part'] = 'request'): Case[] {
  const child = new Child<Question, number>(program);
  return COUNTS.map((nodes) => ({
    name: `${name}${part === 'pick' ? ', the pick alone' : ''}, ${nodes} nodes`,
    unit: 'ns/op',
    ...(peerName === undefined ? {} : { peer: peer(peerName) }),
    measure: (seconds) => child.ask({ subject, part, nodes, seconds }),
    restart: () => child.close(),
    close: () => child.close(),
  }));
}

const suite: Suite = () =>
  SUBJECTS.flatMap((subject) => [
    ...casesOf(subject),
    ...(PICK_ONLY_SUBJECTS.includes(subject[1]) ? casesOf(subject, 'pick') : []),
  ]);

export default suite;
