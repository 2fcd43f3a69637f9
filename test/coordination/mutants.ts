import type { Mutant } from '../mutants.js';

const histories = 'test/coordination/histories/histories.test.ts';
const mutex = 'test/coordination/recipes/mutex.test.ts';
const handOver = 'test/coordination/recipes/hand-over.test.ts';
const fence = 'test/coordination/recipes/fence.test.ts';
const leases = 'test/coordination/embedded/leases.test.ts';
const history = 'test/coordination/embedded/history.test.ts';
const reports = 'test/coordination/reports.test.ts';
const rare = 'test/coordination/recipes/rare-cases.test.ts';

/** Bugs by which a lock has two owners or none, or a resource lets the wrong one in. Most were found in other libraries. */
export const coordinationMutants: readonly Mutant[] = [
  {
    name: 'counts the time of a session from the answer',
    suite: 'test/coordination/session.test.ts',
    file: 'coordination/session.ts',
    find: 'this.#extend(sentAt);',
    replace: 'this.#extend(clock.now());',
  },
  {
    name: 'lets the log number leases, as that of a new cluster does again',
    suite: leases,
    file: 'coordination/embedded/access.ts',
    find: 'grant(ttlMs, String(++last))',
    replace: 'grant(ttlMs)',
  },
  {
    name: 'waits for the engine to say that a lock is lost',
    suite: mutex,
    file: 'coordination/session.ts',
    find: 'if (this.#clock.now() < this.#validUntil) return;',
    replace: 'if (this.#clock.now() < Infinity) return;',
  },
  {
    name: 'ends a wait with a lock whose session died meanwhile',
    suite: mutex,
    file: 'coordination/recipes/queue-lock.ts',
    find: 'if (first !== null) await findPlace(store, place.key, signal);',
    replace: '',
  },
  {
    name: 'leaves a place behind when a wait is given up',
    suite: mutex,
    file: 'coordination/recipes/queue.ts',
    find: 'void turn.place.release();',
    replace: '',
  },
  {
    name: 'forgets a request that may arrive late',
    suite: mutex,
    file: 'coordination/recipes/queue-place.ts',
    find: 'if (mayArrive) void deleteLater(options, key);',
    replace: '',
  },
  {
    name: 'takes the answer to its second attempt for that of another process',
    suite: mutex,
    file: 'coordination/recipes/queue-place.ts',
    find: "if (!mayArrive || !isQuorateError(error, 'conflict')) {",
    replace: 'if (error !== null) {',
  },
  {
    name: 'goes on with a session that the engine has refused',
    suite: mutex,
    file: 'coordination/create-store.ts',
    find: "if (session !== undefined && isQuorateError(error, 'session-lost')) loseSession(session);",
    replace: '',
  },
  {
    name: 'takes the lock when the process before it gives up',
    suite: mutex,
    file: 'coordination/recipes/queue-lock.ts',
    find: 'rival = await retryCall(store, signal, look)) {',
    replace: 'rival = null as Entry | null) {\n      void look;',
  },
  {
    name: 'wakes all who wait when a lock is released',
    suite: handOver,
    file: 'coordination/recipes/queue-lock.ts',
    find: 'await store.untilGone(rival.key, { signal });',
    replace: 'await store.untilGone((await this.#queue.first())?.key ?? rival.key, { signal });',
  },
  {
    name: 'lets readers in who came while a writer waited',
    suite: 'test/coordination/recipes/read-write-lock.test.ts',
    file: 'coordination/recipes/queue-lock.ts',
    find: 'if (previous === null || previous.key.startsWith(this.#rivals)) return previous;',
    replace: 'if (previous === null || this.#kind.isShared) return null;',
  },
  {
    name: 'gives a permit too many when one is tried for',
    suite: histories,
    file: 'coordination/recipes/semaphore.ts',
    find: 'entries.filter(({ revision }) => revision <= place.token).length',
    replace: 'entries.filter(({ revision }) => revision < place.token).length',
  },
  {
    name: 'leads though it has resigned',
    suite: 'test/coordination/recipes/election.test.ts',
    file: 'coordination/recipes/election.ts',
    find: 'if (resigned.aborted) void grant.release();',
    replace: '',
  },
  {
    name: 'opens a barrier for processes that came too late for the round',
    suite: 'test/coordination/recipes/barrier.test.ts',
    file: 'coordination/recipes/barrier.ts',
    find: 'if (place.token <= passed) break;',
    replace: 'if (passed > 0n) break;',
  },
  {
    name: 'lets a reader pass for a writer',
    suite: fence,
    file: 'coordination/recipes/fence.ts',
    find: 'if (!isShared) this.#exclusive = token;',
    replace: 'this.#exclusive = token;',
  },
  {
    name: 'lets a former writer in after readers',
    suite: fence,
    file: 'coordination/recipes/fence.ts',
    find: 'const newest = isShared ? this.#exclusive : this.#highest;',
    replace: 'const newest = this.#exclusive;',
  },
  {
    name: 'compares tokens of two engines',
    suite: fence,
    file: 'coordination/recipes/fence.ts',
    find: 'if (this.#engine !== null && engine !== this.#engine)',
    replace: 'if (this.#engine !== null && engine === null)',
  },
  {
    name: 'renews a lease on a member that may lead no longer',
    suite: leases,
    file: 'coordination/embedded/lease-keeper.ts',
    find: 'await node.read();\n    if',
    replace: 'if',
  },
  {
    name: 'lets a former leader end leases',
    suite: leases,
    file: 'coordination/embedded/state.ts',
    find: 'headOf(state).keeper === keeper',
    replace: 'keeper > 0',
  },
  {
    name: 'leaves the keys of a lease that ends',
    suite: leases,
    file: 'coordination/embedded/write.ts',
    find: 'this.delete(key.slice(begin.length));',
    replace: '{}',
  },
  {
    name: 'shows a watch what is there now for each change',
    suite: history,
    file: 'coordination/embedded/read.ts',
    find: 'later.has(key) ? later.get(key)! : ',
    replace: '',
  },
  {
    name: 'takes later changes back in the order in which they were made',
    suite: history,
    file: 'coordination/embedded/read.ts',
    find: 'for (let at = last; at > revision; at--) {\n    for (const [key, before] of lastFirst(state.history.get(at)!)) {\n      if (!isIn(range, key)) continue;\n      if (before === null) rows.delete(key);',
    replace:
      'for (let at = revision + 1; at <= last; at++) {\n    for (const [key, before] of lastFirst(state.history.get(at)!)) {\n      if (!isIn(range, key)) continue;\n      if (before === null) rows.delete(key);',
  },
  {
    name: 'answers watches on a member that is cut off',
    suite: 'test/coordination/embedded/watches.test.ts',
    file: 'coordination/embedded/service.ts',
    find: 'if (leader !== id) throw new NotLeaderError(leader);',
    replace: '',
  },
  {
    name: 'writes when any one condition of a transaction holds',
    suite: 'test/coordination/embedded/transact.test.ts',
    file: 'coordination/embedded/transaction.ts',
    find: 'compare.every(',
    replace: 'compare.length === 0 || compare.some(',
  },
  {
    name: 'renews a lease whose end is proposed',
    suite: leases,
    file: 'coordination/embedded/lease-keeper.ts',
    find: 'ttlMs === 0 || this.#due.has(id)',
    replace: 'ttlMs === 0',
  },
  {
    name: 'sorts versions of settings as texts',
    suite: rare,
    file: 'coordination/recipes/settings.ts',
    find: "`${version}`.padStart(16, '0')",
    replace: 'version',
  },
  {
    name: 'ends a key with a lease that it had before',
    suite: 'test/coordination/embedded/state.test.ts',
    file: 'coordination/embedded/write.ts',
    find: "before[4] !== '' && before[4] !== lease)",
    replace: "before[4] !== '' && lease === '')",
  },
  {
    name: "takes another process's task for its own after a lost answer",
    suite: rare,
    file: 'coordination/recipes/tasks/table.ts',
    find: 'entry?.text === text ?',
    replace: 'entry !== null ?',
  },
  {
    name: "takes another process's number for its own",
    suite: rare,
    file: 'coordination/recipes/node-numbers.ts',
    find: 'entry?.text === value ? entry.revision : null',
    replace: 'entry?.revision ?? null',
  },
  {
    name: 'loses a session in silence',
    suite: reports,
    file: 'coordination/session.ts',
    find: '    this.#report(error);\n',
    replace: '',
  },
  {
    name: 'gives up the task of a dead worker in silence',
    suite: reports,
    file: 'coordination/recipes/tasks/rules.ts',
    find: ' this.reportFailure(task.record, error);',
    replace: ' return null;',
  },
  {
    name: 'repeats a write on etcd whose answer was lost',
    suite: 'test/coordination/requests.test.ts',
    file: 'coordination/requests/endpoints.ts',
    find: "(isRepeatable || error.outcome === 'failed')",
    replace: '(isRepeatable || error.outcome !== null)',
  },
];
