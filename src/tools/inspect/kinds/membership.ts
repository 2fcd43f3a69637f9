import type { Membership } from '../../../replication/membership/membership.js';
import type { Member } from '../../../replication/membership/member.js';
import type { PartEvent } from '../part.js';
import { eventsOf, failuresOf, joined, type Emits, type Words } from './emitter.js';
import { hasMethods, liveUnlessFailed, type Kind } from './kind.js';

/** The maximum number of members shown. A group may have thousands, which is too many to read. */
const MAX_SHOWN = 500;

/** Inspection support for a gossip `Membership`. */
export const membershipKind: Kind = {
  kind: 'membership',
  complete(part) {
    if (!hasMethods<Membership & Emits>(part, 'members', 'join', 'leave', 'setMetadata', 'on')) return null;
    return {
      status: () => ({ members: part.members().slice(0, MAX_SHOWN), ...part.status() }),
      checks: { live: liveUnlessFailed(part) },
      commands: {
        leave: {
          description: 'Tells the others that this process leaves, so that it gets no more work. It keeps running.',
          run: () => part.leave(),
        },
      },
      events: joined(
        eventsOf(part, words),
        failuresOf(part, 'error', (reason) => ({ name: 'membership-error', message: reason })),
      ),
    };
  },
};

const say =
  (name: string, does: string) =>
  (member: Member): PartEvent => ({ name, message: `${member.name} ${does}` });

const words: Words = {
  joined: say('joined', 'has joined'),
  suspected: say('suspected', 'does not answer'),
  recovered: say('recovered', 'answers again'),
  failed: say('member-failed', 'has failed'),
  left: say('left', 'has left'),
  restarted: say('restarted', 'was restarted'),
  conflict: say('conflict', 'is the name of two processes; stop one of them'),
};
