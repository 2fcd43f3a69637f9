import { sharedWeakMap } from '../../base/core/copies.js';

/** How far a member is with joining its group. The sources of members derive from it whether their list is known. */
class JoinProgress {
  /** `joining` from the first attempt to reach a seed. `joined` once the member has met another, or is the only seed. */
  state: 'idle' | 'joining' | 'joined' = 'idle';
  /** Called when the member has joined. */
  readonly listeners = new Set<() => void>();

  begin(): void {
    if (this.state === 'idle') this.state = 'joining';
  }

  complete(): void {
    if (this.state === 'joined') return;
    this.state = 'joined';
    for (const listener of this.listeners) listener();
  }
}

const progresses = /* @__PURE__ */ sharedWeakMap<object, JoinProgress>('join-progress');

/** Kept outside the `Membership`, so that it cannot collide with a field of a user's subclass. */
export function joinProgressOf(membership: object): JoinProgress {
  return progresses.get(membership) ?? progresses.set(membership, new JoinProgress()).get(membership)!;
}
