import { h } from './dom.ts';

/** A reference to a section of a guide. */
export interface Guide {
  readonly title: string;
  /** The file name in `docs/guide`, without its extension. */
  readonly page: string;
  readonly section: string;
}

/** The guide sections that the playground links to. */
export const guides = {
  raft: { title: 'Raft', page: 'raft', section: 'raft-a-replicated-log' },
  start: { title: 'Raft', page: 'raft', section: 'run-a-server' },
  outcomes: { title: 'Raft', page: 'raft', section: 'propose-commands' },
  members: { title: 'Raft', page: 'raft', section: 'add-and-remove-members-runtime-reconfiguration' },
  guarantees: { title: 'Raft', page: 'raft', section: 'what-is-guaranteed' },
  majority: {
    title: 'The majority is lost',
    page: 'disasters/lost-majority',
    section: 'the-majority-is-lost-quorum-loss',
  },
  lostDisk: { title: 'Storage', page: 'storage', section: 'a-member-that-has-lost-data' },
  simulation: { title: 'Testing', page: 'testing', section: 'custom-fault-injection' },
  balancer: { title: 'Load balancers', page: 'balancer', section: 'choose-a-load-balancing-algorithm' },
  locks: { title: 'Locks and elections', page: 'locks', section: 'protect-writes-with-fencing-tokens' },
  state: { title: 'Replicated state', page: 'state', section: 'replicated-state' },
} as const satisfies Readonly<Record<string, Guide>>;

/** A link to a guide of the site. */
export function guideLink({ title, page, section }: Guide): HTMLAnchorElement {
  return h('a', { href: `../guide/${page}.html#${section}` }, `Guide: ${title}`);
}
