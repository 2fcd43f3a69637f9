import type { NodeId } from 'quorate/core';
import type { Refusal } from 'quorate/raft/core';
import { guides, type Guide } from '../guides.ts';
import type { Action } from './actions.ts';
import type { Event } from './chronicle.ts';

/** The explanation of an event: what happened, why, and where to read more. */
export interface Explanation {
  readonly what: string;
  readonly why: string;
  readonly guide: Guide;
}

/** Explains an event for the feed. */
export function explain(event: Event): Explanation {
  switch (event.type) {
    case 'acted':
      return explainAction(event.action);
    case 'role':
      return explainRole(event);
    case 'committed':
      return {
        what: `x = ${event.value} is committed`,
        why: `A majority has entry ${event.index} on disk, so no election can lose it. Each server applies it as soon as it hears so.`,
        guide: guides.guarantees,
      };
    case 'replaced':
      return {
        what: `${event.node} drops x = ${event.value}`,
        why: `Entry ${event.index} never reached a majority, and the new leader has another one there. The client that sent it was never told that it succeeded.`,
        guide: guides.outcomes,
      };
    case 'refused':
      return explainRefusal(event.node, event.reason, event.leader);
    case 'membersChanged':
      return {
        what: 'The members have changed',
        why: 'The new list of members is an entry of the log, like any other, and is committed. From now on majorities are counted among them.',
        guide: guides.members,
      };
    case 'denied':
      return {
        what: `The others refuse ${event.node}: its disk is another one`,
        why: 'With its disk it forgot whom it voted for and what it confirmed, so it could break promises. Remove it, and add a new server in its place.',
        guide: guides.lostDisk,
      };
  }
}

function explainRole({ node, role, term }: Extract<Event, { type: 'role' }>): Explanation {
  switch (role) {
    case 'preCandidate':
      return {
        what: `${node} hears no leader`,
        why: 'Its ring ran empty before a heartbeat came. It asks the others whether they would vote for it, which does not disturb a leader that still works.',
        guide: guides.raft,
      };
    case 'candidate':
      return {
        what: `${node} asks for votes in term ${term}`,
        why: 'A majority would vote for it, so it begins a new term. Each server has one vote in a term, and gives it only to a server whose log has all that its own has.',
        guide: guides.raft,
      };
    case 'leader':
      return {
        what: `${node} leads in term ${term}`,
        why: 'A majority voted for it, so there can be no other leader in this term. It appends an empty entry, and sends heartbeats so that nobody else asks for votes.',
        guide: guides.raft,
      };
    case 'follower':
      return {
        what: `${node} steps down`,
        why: 'It saw a newer term, or heard from no majority for too long. Its clients look for the new leader.',
        guide: guides.outcomes,
      };
  }
}

const refusals: Readonly<Record<Refusal, string>> = {
  notLeader: 'Only the leader takes requests.',
  overloaded: 'Too much waits for a majority already.',
  transferring: 'Leadership is being handed over.',
  changing: 'Another membership change is in progress. Wait until it is committed.',
  invalidChange: 'The change would leave the cluster without a member that votes.',
  noSuccessor: 'No other server can lead.',
  timeout: 'Nobody took over in time.',
};

function explainRefusal(node: NodeId, reason: Refusal, leader: NodeId | null): Explanation {
  const hint = leader === null ? 'It knows no leader now' : `It says that ${leader} leads`;
  const more = reason === 'notLeader' ? ` ${hint}, and the client asks there.` : '';
  return { what: `${node} refuses the request`, why: `${refusals[reason]}${more}`, guide: guides.outcomes };
}

function explainAction(action: Action): Explanation {
  switch (action.type) {
    case 'stop':
      return {
        what: `Stopped ${action.node}`,
        why: 'Its memory is gone, its disk stays. The others go on while a majority of the members runs.',
        guide: guides.guarantees,
      };
    case 'start':
      return {
        what: `Started ${action.node}`,
        why: 'It reads term, vote and log from its disk. The leader sends what it lacks.',
        guide: guides.start,
      };
    case 'pause':
      return {
        what: `Paused ${action.node}`,
        why: 'It does nothing, as in a long garbage collection, and does not notice. What it is sent waits.',
        guide: guides.guarantees,
      };
    case 'resume':
      return {
        what: `Resumed ${action.node}`,
        why: 'It takes all messages that waited. If it led before the pause, it learns now that another server leads.',
        guide: guides.guarantees,
      };
    case 'wipe':
      return {
        what: `Emptied the disk of ${action.node}`,
        why: 'It starts again as if it were new. The others remember its former disk.',
        guide: guides.lostDisk,
      };
    case 'write':
      return {
        what: `Asked ${action.node} to set x`,
        why: 'A leader appends the request to its log and sends it to the others. Other servers refuse it, and say who leads.',
        guide: guides.outcomes,
      };
    case 'add':
      return {
        what: `Asked for ${action.node} as a member`,
        why: 'The leader sends it the log first. It votes once it has caught up, so that it holds nobody up.',
        guide: guides.members,
      };
    case 'remove':
      return {
        what: `Asked to remove ${action.node}`,
        why: 'The leader appends the new list of members to the log. A majority must have it before it counts.',
        guide: guides.members,
      };
    case 'cut':
      return {
        what: `Cut ${describeLinks(action.links)}`,
        why: 'No message passes, in either direction. The servers notice only that nobody answers.',
        guide: guides.guarantees,
      };
    case 'mend':
      return {
        what: `Mended ${describeLinks(action.links)}`,
        why: 'Messages pass again. Who missed entries gets them from the leader.',
        guide: guides.guarantees,
      };
    case 'lose':
      return {
        what: `${action.percent} % of all messages are lost`,
        why: 'Heartbeats and entries are sent again until they are confirmed. With many losses, a follower may miss a leader that still works.',
        guide: guides.simulation,
      };
  }
}

function describeLinks(list: (Action & { type: 'cut' })['links']): string {
  const [first] = list;
  return list.length === 1 && first !== undefined ? `the link ${first.join('–')}` : `${list.length} links`;
}
