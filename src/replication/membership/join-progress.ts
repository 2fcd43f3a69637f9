import { asRefusal } from '../../core/interruption.ts';
import { withAnySignal } from '../../core/waiting/index.ts';

/** How far a member is with joining its group. The sources of members derive from it whether their list is known. */
export class JoinProgress {
  /** Whether the member has been given a seed. It keeps trying until a seed answers. */
  hasSeeds = false;
  /** Whether the member has met another, or is the only seed. */
  isComplete = false;
  /** Called when the member has joined. */
  readonly listeners = new Set<() => void>();

  get isPending(): boolean {
    return this.hasSeeds && !this.isComplete;
  }

  complete(): void {
    if (this.isComplete) return;
    this.isComplete = true;
    for (const listener of this.listeners) listener();
  }
}

/**
 * Runs a wait that has no side effect. If the member closes first, it rejects with the outcome `failed`.
 *
 * @param ended - aborts when the member closes
 */
export async function waitWhileOpen<Result>(
  ended: AbortSignal,
  signal: AbortSignal | undefined,
  wait: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  try {
    return await withAnySignal([ended, signal], wait);
  } catch (error) {
    throw error === ended.reason ? asRefusal(error) : error;
  }
}
