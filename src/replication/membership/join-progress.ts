import type { Clock } from '../../base/core/clock.ts';
import { sharedWeakMap } from '../../base/core/copies.ts';

/** How long an attempt to join lasts: the default timeout of `join` and `ready`. */
const ATTEMPT_MS = 10_000;

/** How far a member is with joining its group. The sources of members derive from it whether their list is known. */
class JoinProgress {
  /** Whether the member has met another, or is the only seed. */
  isComplete = false;
  /** Called when the member has joined. */
  readonly listeners = new Set<() => void>();

  /** Whether the latest attempt to join is recent enough to wait for. The member keeps trying afterwards. */
  isUnderWay = (): boolean => false;

  begin(clock: Clock): void {
    const until = clock.now() + ATTEMPT_MS;
    this.isUnderWay = () => !this.isComplete && clock.now() < until;
  }

  complete(): void {
    if (this.isComplete) return;
    this.isComplete = true;
    for (const listener of this.listeners) listener();
  }
}

const progresses = /* @__PURE__ */ sharedWeakMap<object, JoinProgress>('join-progress');

/** Kept outside the `Membership`, so that it cannot collide with a field of a user's subclass. */
export function joinProgressOf(membership: object): JoinProgress {
  return progresses.get(membership) ?? progresses.set(membership, new JoinProgress()).get(membership)!;
}
