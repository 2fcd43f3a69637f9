import type { MemberChange } from './commands.js';
import { isLiving, type Member } from './member.js';

/** What is to be told of a member, which was `before` and is `now`. */
export function changesOf(before: Member, now: Member): MemberChange['type'][] {
  const change = changeOfState(before, now);
  // News of a run that was suspected, or is now, may say more than that.
  const isSameRun = before.run === now.run && before.state !== 'left' && isLiving(now);
  const isUpdated = isSameRun && !(before.address === now.address && sameMetadata(before, now));
  if (change === null) return isUpdated ? ['updated'] : [];
  return isUpdated ? [change, 'updated'] : [change];
}

function changeOfState(before: Member, now: Member): MemberChange['type'] | null {
  if (now.state === 'left') return before.state === 'left' ? null : 'left';
  if (now.state === 'failed') return isLiving(before) ? 'failed' : null;
  if (before.state === 'left') return 'joined';
  if (before.run !== now.run) return 'restarted';
  if (now.state === 'suspect') return before.state === 'suspect' ? null : 'suspected';
  return before.state === 'alive' ? null : 'recovered';
}

function sameMetadata({ metadata: a }: Member, { metadata: b }: Member): boolean {
  if (a === b) return true;
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => a[name] === b[name]);
}
