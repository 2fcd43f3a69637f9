import { otherBuilds } from '../compare/builds.ts';
import type { Case, Suite } from '../harness.ts';
import { peer } from '../peers.ts';
import { Pair, serverOf } from '../rpc/pair.ts';
import type { ContenderName } from '../rpc/subject.ts';

/** CPU nanoseconds per call in both processes during the last load. */
const costOf = ({ costNs }: Pair): number => costNs.client + costNs.server;

/**
 * Measures calls between two processes over TCP, with 128 bytes each way at concurrency 1, 64 and 1,000, and a stream
 * of 64 kB chunks. CPU time is also reported, since it stays meaningful on a busy machine.
 */
const suite: Suite = () => {
  const peers = {
    typed: undefined,
    bare: 'openRequests',
    grpc: peer('@grpc/grpc-js'),
    http: `node:http with ${peer('undici')}`,
    moleculer: peer('moleculer'),
  } satisfies Partial<Record<ContenderName, string | undefined>>;
  const pairs = (Object.keys(peers) as (keyof typeof peers)[]).map((name) => {
    const by = peers[name];
    return { pair: new Pair(name), by: by === undefined ? {} : { peer: by } };
  });
  for (const build of otherBuilds())
    pairs.push({ pair: new Pair('typed', serverOf('typed', build), build), by: { peer: build.peer! } });
  const cases = [1, 64, 1000].flatMap((calls) =>
    pairs.flatMap(({ pair, by }): Case[] => [
      {
        ...by,
        name: `${calls} at a time`,
        unit: 'ops/s',
        measure: (seconds) => pair.load(calls, seconds),
        restart: () => pair.close(),
      },
      { ...by, name: `${calls} at a time, p99`, unit: 'ms', measure: () => pair.p99Ms },
      { ...by, name: `${calls} at a time, processor time`, unit: 'ns/op', measure: () => costOf(pair) },
    ]),
  );
  const echo = new Pair('echo');
  const baseline: Case = {
    peer: 'a plain socket',
    name: '1 at a time',
    unit: 'ops/s',
    measure: (seconds) => echo.load(1, seconds),
    restart: () => echo.close(),
  };
  const socket = new Pair('socket');
  const name = 'pieces of 64 kB in a stream';
  const close = async (): Promise<void> => {
    for (const one of [echo, socket, ...pairs.map(({ pair }) => pair)]) await one.close();
  };
  const streams = [
    { pair: pairs[0]!.pair, by: {} },
    { pair: socket, by: { peer: 'a plain socket' } },
  ].flatMap(({ pair, by }): Case[] => [
    { ...by, name, unit: 'ops/s', measure: (seconds) => pair.load('stream', seconds), restart: () => pair.close() },
    { ...by, name: `${name}, processor time`, unit: 'ns/op', measure: () => costOf(pair) },
  ]);
  return [baseline, ...cases, { ...streams[0]!, close }, ...streams.slice(1)];
};

export default suite;
