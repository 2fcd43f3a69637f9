import type { Balancer, Lease } from 'quorate/balancer';

/** The recorded picks of a real proxy whose servers held each request until it was released. */
export interface Recording {
  readonly weights: readonly number[];
  /** `+` starts a request. A number ends the in-flight request at that index, counted from the oldest. */
  readonly events: string;
  /** The server that received each request; `a` is the first server. */
  readonly picks: string;
}

const steady = Array.from({ length: 14 }, () => '+').join(' ');
const threeNodes =
  '+ 0 + + + 1 + + 2 1 + + 3 + 2 + 0 0 1 + 0 + + 1 + 1 + + + + + + 2 + 3 4 + 0 + 5 2 1 3 0 + + + 0 + +';
const threeNodesBusy =
  '+ 0 + + + 2 0 0 + + + + + + + + 3 + 3 5 + 1 + 3 + 0 + + 4 + 4 2 + + 1 + + 8 + 2 + + + 4 0 + + 5 + + 4 + + + + + + 15 4 +';
const fourNodes = '+ 0 + + + 2 + 0 + 2 + + + + 2 1 + 2 + 2 + + + + 3 1 2 3 + 2 + 2 + 1 + 2 + + 4 4 0 + 0 + 3 0 + + + 4';
const threeNodesLong =
  '+ 0 + 0 + + + 2 0 + 0 0 + + 0 + 0 + + 0 1 0 + + + + + 1 + 1 + 1 + + + + 3 + + 2 + + 7 0 + 5 7 1 3 1 + + 3 3 0 2 + 0 1 0 + + + + + 3 0 2 + +';

/** `balance leastconn` of HAProxy 2.6.12, one thread. */
export const haproxyRecordings: readonly Recording[] = [
  { weights: [5, 1, 1], events: steady.replaceAll('+', '+ 0'), picks: 'abcabcabcabcab' },
  { weights: [5, 1, 1], events: threeNodes, picks: 'abcacacaacbcacaaaaaaaabbcaaa' },
  { weights: [3, 2, 1], events: threeNodesBusy, picks: 'abcaabcabaababbaabbaaaaaacbacaaaabacba' },
  { weights: [1, 1, 1, 1], events: fourNodes, picks: 'abcdadbdcabdabcadacbadaddcb' },
  { weights: [4, 3, 2], events: threeNodesLong, picks: 'abcabbcabcabacabacaabcacaaccacbcaabba' },
];

/** `least_conn` of nginx 1.22.1, one worker. */
export const nginxRecordings: readonly Recording[] = [
  { weights: [5, 1, 1], events: steady.replaceAll('+', '+ 0'), picks: 'aabacaaaabacaa' },
  { weights: [5, 1, 1], events: threeNodes, picks: 'aabcbacbbccababaaaaabaccaaaa' },
  { weights: [3, 2, 1], events: threeNodesBusy, picks: 'abaccabababaaacbabcbaaccaabbbcaacababa' },
  { weights: [1, 1, 1, 1], events: fourNodes, picks: 'abcddaabdbadcabdbdabdcdccaa' },
  { weights: [4, 3, 2], events: threeNodesLong, picks: 'abcabbabcbaabcabbcacabcabaacccabcabaa' },
];

/** Nodes named as in recordings. */
export function recordedNodes({ weights }: Recording): [node: string, weight: number][] {
  return weights.map((weight, i) => [String.fromCharCode(97 + i), weight]);
}

/** Replays the recorded events on a balancer, and returns its picks. */
export function replay(balancer: Balancer, { events }: Recording): string {
  const open: Lease[] = [];
  let picks = '';
  for (const event of events.split(' '))
    if (event === '+') {
      const lease = balancer.pick();
      open.push(lease);
      picks += lease.node;
    } else open.splice(Number(event), 1)[0]!.done();
  return picks;
}
