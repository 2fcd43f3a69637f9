import { randomUUID } from 'node:crypto';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { isQuorateError, systemClock } from '../../../src/entries/core.ts';
import { MemoryTransactionStore, type Branch, type BranchContext } from '../../../src/entries/transaction.ts';

/** The points at which a test can stop the coordinator. */
export type StopAt = 'before the decision' | 'after the decision' | 'between two branches';

const PROBLEMS = ['branch-lost', 'branch-committed', 'row-changed', 'undo-refused'];

/** A minimal coordinator: runs branches in sequence, stores its decision, then confirms or cancels them. */
export class TestCoordinator {
  readonly id = randomUUID();
  readonly store = new MemoryTransactionStore();
  /** Errors from branches that cannot follow the decision without manual repair. */
  readonly problems: unknown[] = [];
  #transactions = 0;

  async begin(): Promise<string> {
    const id = `${this.#transactions++}-${this.id}`;
    await this.store.create({ id, name: 'test', input: '', dueInMs: 60_000 });
    return id;
  }

  async decide(transaction: string, decision: 'commit' | 'abort'): Promise<void> {
    await this.store.update(transaction, 1, { state: decision === 'commit' ? 'committing' : 'aborting' });
  }

  /** Aborts all undecided transactions, as a real coordinator does on timeout. */
  async abortOpen(): Promise<void> {
    for (const { id, state } of await this.store.list({ limit: 10_000 }))
      if (state === 'open') await this.decide(id, 'abort');
  }

  /** Builds the context that a coordinator passes to a branch. */
  context(transaction: string, branch: string, signal = new AbortController().signal): BranchContext {
    return { transaction, branch, signal };
  }

  /** @returns the decision, or `null` if the coordinator stopped before deciding */
  async run(branches: Readonly<Record<string, Branch<unknown>>>, stopAt?: StopAt): Promise<'commit' | 'abort' | null> {
    const transaction = await this.begin();
    const contexts = Object.entries(branches).map(
      ([name, branch]) => [branch, this.context(transaction, name)] as const,
    );
    let decision: 'commit' | 'abort' = 'commit';
    for (const [branch, context] of contexts) {
      try {
        await branch.run(context);
      } catch {
        decision = 'abort';
        break;
      }
    }
    if (stopAt === 'before the decision') return null;
    await this.decide(transaction, decision);
    if (stopAt === 'after the decision') return decision;
    for (const [branch, context] of contexts.reverse()) {
      await this.end(branch, context, decision);
      if (stopAt === 'between two branches') break;
    }
    return decision;
  }

  /** Confirms or cancels a branch, retrying temporary errors. */
  async end(branch: Branch<unknown>, context: BranchContext, decision: 'commit' | 'abort'): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      try {
        await (decision === 'commit' ? branch.confirm?.(context) : branch.cancel?.(context));
        return;
      } catch (error) {
        if (PROBLEMS.some((code) => isQuorateError(error, code))) return void this.problems.push(error);
        if (attempt === 100) throw error;
        await sleepInBackground(systemClock, 100);
      }
    }
  }
}
