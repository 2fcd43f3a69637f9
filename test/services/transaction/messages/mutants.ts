import type { Mutant } from '../../../mutants.js';

const folder = 'services/transaction/messages';
const outbox = 'test/services/transaction/messages/outbox.test.ts';

/** Bugs that outboxes, half messages and notifications of others have had. */
export const messagesMutants: readonly Mutant[] = [
  {
    name: 'an outbox sends later messages of a key whose first one waits',
    suite: outbox,
    file: `${folder}/message-table.ts`,
    find: '${this.#isNotHeldBack(mine)}',
    replace: 'due = 0',
  },
  {
    name: 'an outbox reads on from the highest id that it has seen',
    suite: outbox,
    file: `${folder}/message-table.ts`,
    find: "const messages = await this.#select(parts.join(' UNION ALL '), ...busy);",
    replace: `const cursor = this as unknown as { seen?: number };
    const messages = (await this.#select(parts.join(' UNION ALL '), ...busy)).filter(({ place }) => place > (cursor.seen ?? 0));
    cursor.seen = Math.max(cursor.seen ?? 0, ...messages.map(({ place }) => place));`,
  },
  {
    name: 'a relay takes keys that another one has',
    suite: outbox,
    file: `${folder}/range-leases.ts`,
    find: 'isDue(range) && !this.#isAlive(lease, now)',
    replace: 'isDue(range)',
  },
  {
    name: 'a relay sends as many messages at once as it finds',
    suite: outbox,
    file: `${folder}/lanes.ts`,
    find: 'if (this.#sending.size >= this.#concurrency) return undefined;',
    replace: '',
  },
  {
    name: 'messages that have failed take all places of a relay',
    suite: 'test/services/transaction/messages/relay.test.ts',
    file: `${folder}/lanes.ts`,
    find: 'Math.max(Math.floor(concurrency / 2), 1)',
    replace: 'concurrency',
  },
  {
    name: 'a slow key keeps its place until all its messages are sent',
    suite: 'test/services/transaction/messages/relay.test.ts',
    file: `${folder}/relay.ts`,
    find: 'const TURN_MS = 1000;',
    replace: 'const TURN_MS = Infinity;',
  },
  {
    name: 'branches that wait for rows take all connections of a pool',
    suite: 'test/services/transaction/xa/branches.test.ts',
    file: 'services/transaction/xa/admission.ts',
    find: 'this.#atWork.size + 2 <= this.#size',
    replace: 'true',
  },
  {
    name: 'a relay takes the answer 503 for a success',
    suite: outbox,
    file: `${folder}/message.ts`,
    find: 'if (ok === false)',
    replace: 'if (ok === null)',
  },
  {
    name: 'a half message is removed when COMMIT works and reports an error',
    suite: 'test/services/transaction/messages/half-messages.test.ts',
    file: `${folder}/half-messages.ts`,
    find: '(hasFailed ? this.#table.unshare(id) : this.#settle(half))',
    replace: 'this.discard(id)',
  },
  {
    name: 'a call that fails removes the half message of another call',
    suite: 'test/services/transaction/messages/half-messages.test.ts',
    file: `${folder}/half-messages.ts`,
    find: 'this.#table.unshare(id)',
    replace: 'this.discard(id)',
  },
  {
    name: 'half messages are released in the order in which they were stored',
    suite: 'test/services/transaction/messages/half-messages.test.ts',
    file: `${folder}/commit-order.ts`,
    find: 'a.stamp! - b.stamp!',
    replace: '0',
  },
  {
    name: 'a transaction begins after its half message was given up',
    suite: 'test/services/transaction/messages/half-messages.test.ts',
    file: `${folder}/half-messages.ts`,
    find: "if (answer.verdict === 'late') {",
    replace: "if (answer.verdict === 'empty') {",
  },
  {
    name: 'a notice whose last attempt failed is given up without a word',
    suite: 'test/services/transaction/messages/notifications.test.ts',
    file: `${folder}/notifications.ts`,
    find: 'if (pauseMs === null) tell(() => onAlarm(failed));',
    replace: 'void failed;',
  },
  {
    name: 'a repeated transaction discards the message that was never submitted',
    suite: 'test/services/transaction/messages/half-messages.test.ts',
    file: 'services/transaction/messages/half-messages.ts',
    find: "answer.verdict === 'repeated' && isNew",
    replace: "answer.verdict === 'repeated'",
  },
  {
    name: 'a lease of ranges counts from the answer of the database',
    suite: 'test/services/transaction/messages/relay.test.ts',
    file: 'services/transaction/messages/range-leases.ts',
    find: 'this.#heldUntil = now + this.#ttlMs;',
    replace: 'this.#heldUntil = this.#database.clock.now() + this.#ttlMs;',
  },
  {
    name: 'a message that has not failed can be dropped',
    suite: 'test/services/transaction/messages/relay.test.ts',
    file: 'services/transaction/messages/message-table.ts',
    find: "'WHERE due > 0 AND attempts > 0 AND message_id = $1'",
    replace: "'WHERE message_id = $1'",
  },
  {
    name: 'notices that were given up are never deleted',
    suite: 'test/services/transaction/messages/notifications.test.ts',
    file: 'services/transaction/messages/message-table.ts',
    find: '`(due = 0 OR due = ${NEVER})`',
    replace: "'(due = 0)'",
  },
  {
    name: 'a notice that is retried has no attempts left',
    suite: 'test/services/transaction/messages/notifications.test.ts',
    file: 'services/transaction/messages/message-table.ts',
    find: 'SET due = 1, attempts = 0',
    replace: 'SET due = 1',
  },
  {
    name: 'an operation without a result repeats that of the one before',
    suite: 'test/services/transaction/messages/inbox.test.ts',
    file: 'services/transaction/fence.ts',
    find: 'if (text !== likely) await',
    replace: 'if (text !== null && text !== likely) await',
  },
];
