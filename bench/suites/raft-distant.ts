import { builds, compare, Contender } from '../compare/contender.ts';
import type { Suite } from '../harness.ts';
import { Etcd } from '../peers/etcd-load/run.ts';
import type { Setup } from '../raft-distant/subject.ts';

/*
 * Three members with a round trip of 50 ms between them: a plain Raft log and the store, each compared with etcd behind
 * the same relays. The clients reach the leader without delay, so 256 of them can do at most 5,120 puts per second. CPU
 * time includes the relays; that of the child processes does not.
 */

export const defaults = { seconds: 1.5, rounds: 6 };

const program = new URL('../raft-distant/subject.ts', import.meta.url);

const PUTS = [{ load: 'put, 256 clients', perSecond: 4096, priming: 2 }];

const suite: Suite = async () => {
  const etcd = await Etcd.prepare();
  const peers = etcd === null ? [] : [new Contender<Setup>(program, 'etcd', etcd)];
  return [
    ...compare('Raft', PUTS, [...builds<Setup>(program, 'raft'), ...peers]),
    ...compare('store', PUTS, [...builds<Setup>(program, 'store'), ...peers]),
  ];
};

export default suite;
