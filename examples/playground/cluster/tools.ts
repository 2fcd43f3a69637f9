import type { NodeId } from 'quorate/core';
import type { Action, Pair } from './actions.ts';
import { linkOf, type Cluster } from './cluster.ts';
import { viewOf, type ServerView } from './look.ts';

/** An action that the user applies by clicking a server. */
export interface Tool {
  readonly name: string;
  /** The keyboard shortcut that selects the tool. */
  readonly key: string;
  /** The button label for a server; `null` if the tool does not apply to it. */
  label(view: ServerView): string | null;
  /** Creates the action for a server. */
  action(view: ServerView, cluster: Cluster): Action;
}

const stop: Tool = {
  name: 'Stop',
  key: 's',
  label: ({ condition }) => (condition === 'lost' ? null : condition === 'down' ? 'Start' : 'Stop'),
  action: ({ id, condition }) => ({ type: condition === 'down' ? 'start' : 'stop', node: id }),
};

const pause: Tool = {
  name: 'Pause',
  key: 'p',
  label: ({ condition }) => (condition === 'paused' ? 'Resume' : condition === 'up' ? 'Pause' : null),
  action: ({ id, condition }) => ({ type: condition === 'paused' ? 'resume' : 'pause', node: id }),
};

const cutOff: Tool = {
  name: 'Cut off',
  key: 'c',
  label: ({ cutOff }) => (cutOff ? 'Reconnect' : 'Cut off'),
  action: ({ id, cutOff }, cluster) => ({ type: cutOff ? 'mend' : 'cut', links: linksOf(cluster, id, cutOff) }),
};

const wipe: Tool = {
  name: 'Lose disk',
  key: 'd',
  label: ({ condition }) => (condition === 'up' || condition === 'paused' ? 'Lose disk' : null),
  action: ({ id }) => ({ type: 'wipe', node: id }),
};

const write: Tool = {
  name: 'Write',
  key: 'w',
  label: ({ condition }) => (condition === 'up' || condition === 'paused' ? 'Write' : null),
  action: ({ id }) => ({ type: 'write', node: id }),
};

const remove: Tool = {
  name: 'Remove',
  key: 'r',
  label: () => 'Remove',
  action: ({ id }) => ({ type: 'remove', node: id }),
};

/** All tools; the first one is chosen when the page opens. */
export const tools: readonly [Tool, ...Tool[]] = [stop, pause, cutOff, wipe, write, remove];

/** Returns a server's cut links if `cut` is true, and its working links otherwise. */
function linksOf(cluster: Cluster, id: NodeId, cut: boolean): Pair[] {
  const others = cluster.members().filter((other) => other !== id);
  return others.filter((other) => cluster.cut.has(linkOf(id, other)) === cut).map((other) => [id, other]);
}

/** Returns a tool's action for a server; `null` if the tool does not apply. */
export function use(tool: Tool, cluster: Cluster, id: NodeId): Action | null {
  if (!cluster.members().includes(id)) return null;
  const view = viewOf(cluster, id);
  return tool.label(view) === null ? null : tool.action(view, cluster);
}
