import type { PrimaryBackupMessage } from '../../../src/entries/primary-backup.ts';
import type { Random } from './random.ts';
import { logMessage } from './zab-messages.ts';

/** A message that a primary or a backup may send. */
export function primaryBackupMessage(random: Random, count: () => number = () => random.count()): PrimaryBackupMessage {
  const last = { lastLogTerm: count(), lastLogIndex: count() };
  const granted = random.oneIn(2);
  switch (random.below(8)) {
    case 0:
      return { type: 'poll', id: count(), ...last };
    case 1:
      return { type: 'pollReply', id: count(), granted, hearsPrimary: random.oneIn(4), isPrimary: random.oneIn(4) };
    case 2:
      return { type: 'fence', term: count(), ...last };
    case 3:
      return { type: 'fenceReply', term: count(), granted };
    case 4:
      return { type: 'leaving' };
    default:
      return logMessage(random, count);
  }
}
