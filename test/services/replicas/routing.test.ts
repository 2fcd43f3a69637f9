import { describe, expect, it } from 'vitest';
import { PowerOfTwoChoices } from '../../../src/entries/balancer.ts';
import type { LogMark, Sample } from '../../../src/services/replicas/observation.ts';
import { Routing } from '../../../src/services/replicas/routing.ts';
import {
  EMPTY_HISTORY,
  SessionEntries,
  sessionOf,
  type SessionHistory,
} from '../../../src/services/replicas/session-entries.ts';
import { Topology } from '../../../src/services/replicas/topology.ts';

/** Positions in the logs 0, 1 and so on, as in the replication domains of MariaDB. */
const marksAt = (...indexes: number[]): LogMark[] =>
  indexes.map((index, log) => ({ log: `${log}`, writer: '1', index }));

function sampleOf(writer: string, sentAt: number, position: LogMark[]): Sample {
  const isWritable = writer === '1';
  return {
    isWritable,
    writer,
    position,
    history: isWritable ? position : [],
    sentAt,
    answeredAt: sentAt + 1,
    serverTimeMs: 7000 + sentAt,
  };
}

/**
 * Routes a read that starts at time 300. The replica has everything that the primary had at time 100, and has kept up
 * since in two of three logs.
 */
function serverFor(seen: Partial<SessionHistory>, maxAgeMs = Infinity, maxLagMs = Infinity): string | undefined {
  const topology = new Topology(['primary', 'replica']);
  topology.observe('primary', sampleOf('1', 100, marksAt(10, 20, 30)));
  topology.observe('primary', sampleOf('1', 200, marksAt(15, 25, 35)));
  topology.observe('replica', sampleOf('2', 210, marksAt(15, 24, 35)));
  const routing = new Routing(topology, {
    balancer: new PowerOfTwoChoices([]),
    maxFallbacks: 1,
    maxLagMs,
    maxAwaitedLagMs: 0,
  });
  return routing.choose({ startedAt: 300, seen: { ...EMPTY_HISTORY, ...seen }, maxAgeMs }, false)?.node;
}

describe('Routing.choose', () => {
  it("picks a replica only if the replica has reached the session's position in every log", () => {
    expect([24, 25, 26].map((index) => serverFor({ marks: marksAt(15, index, 35) }))).toEqual([
      'replica',
      'primary',
      undefined,
    ]);
  });

  it('picks a replica only if its slowest log is within `maxAgeMs` and `maxLagMs`', () => {
    expect([200, 199].map((maxAgeMs) => serverFor({}, maxAgeMs))).toEqual(['replica', 'primary']);
    expect([100, 99].map((maxLagMs) => serverFor({}, Infinity, maxLagMs))).toEqual(['replica', 'primary']);
  });

  it.each(['reads', 'writes'])(
    "picks a replica only if the replica has caught up with all of the session's %s",
    (kind) => {
      const after = (latest: number) =>
        serverFor({ [kind]: [7000, latest, 7050].map((timeMs) => ({ by: '1', timeMs })) });
      expect([after(7100), after(7101)]).toEqual(['replica', 'primary']);
    },
  );

  it('picks the replica that served the last read, unless it may have restarted since', () => {
    expect([7211, 7210].map((timeMs) => serverFor({ reads: [{ by: 'replica', timeMs }] }))).toEqual([
      'replica',
      'primary',
    ]);
  });
});

describe('calls of one session that finish out of order', () => {
  const entries = new SessionEntries('db');

  it('keep the highest position of each log', () => {
    const session = sessionOf(null);
    const primary = sampleOf('1', 0, marksAt(99, 99, 99));
    for (const marks of [marksAt(10, 9, 30), marksAt(9, 20, 31), marksAt(1, 2, 3)])
      entries.addMarks(session, marks, primary);
    expect(entries.seenBy(session).marks).toEqual(marksAt(10, 20, 31));
  });

  it('a finishing read does not discard the reads and writes recorded after it began', () => {
    const session = sessionOf(null);
    entries.addWrite(session, { by: '1', timeMs: 5 });
    const covered = entries.seenBy(session);
    entries.addWrite(session, { by: '1', timeMs: 8 });
    entries.addRead(session, { by: 'b', timeMs: 9 }, covered, true);
    entries.addRead(session, { by: 'c', timeMs: 7 }, covered, true);
    entries.dropWrite(session, '1', covered.token);
    expect(entries.seenBy(session)).toMatchObject({ reads: [{ by: 'b' }, { by: 'c' }], writes: [{ timeMs: 8 }] });
  });
});
