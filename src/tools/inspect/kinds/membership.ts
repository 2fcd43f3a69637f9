import type { Membership } from '../../../replication/membership/membership.ts';
import type { Member } from '../../../replication/membership/member.ts';
import type { PartEvent } from '../part.ts';
import {
  createEventSource,
  createFailureSource,
  mergeEventSources,
  type InspectedEmitter,
  type EventFormatters,
} from './emitter.ts';
import { hasMethods, liveUnlessFailed, type Kind } from './kind.ts';

/** The maximum number of members shown. A group may have thousands, which is too many to read. */
const MAX_SHOWN = 500;

/** Inspection support for a gossip `Membership`. */
export const membershipKind: Kind = {
  kind: 'membership',
  extend(part) {
    if (!hasMethods<Membership & InspectedEmitter>(part, 'members', 'join', 'leave', 'setMetadata', 'on')) return null;
    return {
      status: () => ({ members: part.members().slice(0, MAX_SHOWN), ...part.status() }),
      checks: { live: liveUnlessFailed(part) },
      commands: {
        leave: {
          description: 'Tells the others that this process leaves, so that it gets no more work. It keeps running.',
          run: () => part.leave(),
        },
      },
      events: mergeEventSources(
        createEventSource(part, formatters),
        createFailureSource(part, 'error', (reason) => ({ name: 'membership-error', message: reason })),
      ),
    };
  },
};

const formatter =
  (name: string, phrase: string) =>
  (member: Member): PartEvent => ({ name, message: `${member.name} ${phrase}` });

const formatters: EventFormatters = {
  joined: formatter('joined', 'has joined'),
  suspected: formatter('suspected', 'does not answer'),
  recovered: formatter('recovered', 'answers again'),
  failed: formatter('member-failed', 'has failed'),
  left: formatter('left', 'has left'),
  restarted: formatter('restarted', 'was restarted'),
  conflict: formatter('conflict', 'is the name of two processes; stop one of them'),
};
