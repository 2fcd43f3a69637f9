// Commands that are applied exactly once: repeats, limits, refusals, snapshots with sessions.
import assert from 'node:assert/strict';
import { QuorateError } from 'quorate/core';
import * as sessions from 'quorate/host/sessions';
import { RaftNode } from 'quorate/raft';
import { MemoryJournal } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';
import { bytes, done, fails, hasFields, Texts } from '../../../program-support/tools.js';

const { openSession, plainCommand, resultOf, sessionLimits, SessionExpiredError, withSessions } = sessions;
const texts = new Texts();
const machine = withSessions(texts);
const network = new MemoryNetwork();
const node = await RaftNode.open({
  ...{ transport: network.transport('a'), journal: new MemoryJournal(), stateMachine: machine, members: { a: null } },
  electionTimeoutMs: 100,
});
await new Promise((resolve) => node.once('leader', resolve));

// A log that applies each command, and says of every second attempt that nobody knows.
let attempts = 0;
const shaky = {
  async propose(command, options) {
    const answer = await node.propose(command, options);
    if (++attempts % 2 === 1) throw new QuorateError('connection-lost', 'gone', { outcome: 'unknown' });
    return answer;
  },
};
const session = await openSession(shaky, {
  ...{ id: 'the-client', maxOutstanding: 8, maxWaiting: 100, minPauseMs: 1, maxPauseMs: 5, callTimeoutMs: 5000 },
  ...{ keepAlive: false, repeat: sessions.isWorthRepeating },
});
assert.equal(session.id, 'the-client');
assert.ok(session.number > 0);
const results = await Promise.all(Array.from({ length: 20 }, (_, i) => session.propose(bytes(`${i}`))));
assert.equal(new Set(results).size, 20);
assert.equal(texts.all.length, 20, 'each was applied once');
hasFields(session.status(), { outstanding: 'number', waiting: 'number', expired: 'boolean' });
hasFields(machine.status(), { sessions: 'number', results: 'number', logTimeMs: 'number', limits: 'object' });
assert.deepEqual(machine.status().limits, {
  ...{ sessionTimeoutMs: 3_600_000, maxSessions: 1024, maxOutstanding: 64, maxResultBytes: 16_384 },
});

// Without a session: an envelope is needed, and the answer says what became of it.
assert.equal(resultOf(await node.propose(plainCommand(bytes('plain')))), 21);
const refused = await node.propose(bytes('bare'));
assert.deepEqual(refused, { type: 'refused', code: 'malformed' });
await fails(() => resultOf(refused), 'malformed', 'failed');
assert.deepEqual(await node.propose(sessionLimits({ maxSessions: 1, maxResultBytes: 100 })), { type: 'done' });
assert.equal(machine.status().limits.maxSessions, 1);

// The sessions are in snapshots, before the bytes of the state machine.
const copy = new Texts();
const restored = withSessions(copy);
await restored.restore(machine.snapshot());
assert.deepEqual(copy.all, texts.all);
assert.deepEqual(restored.status(), machine.status());

// One session too many displaces the one that was idle for longest, whose client is told so.
const other = await openSession(node);
const expired = await fails(() => session.propose(bytes('late')), 'session-expired');
assert.ok(expired instanceof SessionExpiredError && session.status().expired);
await fails(() => openSession(node, { id: 'with space' }), 'invalid-option');
await other.propose(bytes('x'));
await fails(() => openSession(node, { id: other.id }), 'session-in-use');
await other.close();
await fails(() => other.propose(bytes('x')), 'closed', 'failed');

const silent = { propose: () => new Promise(() => {}) };
const late = await fails(() => openSession(silent, { callTimeoutMs: 20 }), 'timeout', 'unknown');
assert.equal(late.cause, undefined);
assert.ok(sessions.isWorthRepeating(new QuorateError('not-leader', 'x', { outcome: 'failed' })));
assert.ok(!sessions.isWorthRepeating(new QuorateError('too-large', 'x', { outcome: 'failed' })));
await node.close();
done();
