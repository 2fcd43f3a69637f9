import type { NodeId } from 'quorate/core';
import type { Action, Pair, TimedAction } from './actions.ts';
import { SERVERS } from './cluster.ts';
import { MAX_RUN_MS, STEP_MS, type Recording } from './run.ts';

/** Some messaging apps truncate longer URLs. */
const MAX_ACTIONS = 500;

const NODE_ACTIONS = ['stop', 'start', 'pause', 'resume', 'wipe', 'write', 'add', 'remove'] as const;

/** Encodes a run as a URL fragment: `seed=4&servers=5&end=900&do=225-stop-2,400.5-cut-1.2-1.3`. */
export function formatLink({ seed, size, actions }: Recording, end: number): string {
  const list = actions.slice(0, MAX_ACTIONS).map(({ at, action }) => `${at}-${formatAction(action)}`);
  return `seed=${seed}&servers=${size}&end=${Math.ceil(end)}${list.length === 0 ? '' : `&do=${list.join()}`}`;
}

function formatAction(action: Action): string {
  if ('node' in action) return `${action.type}-${numberOf(action.node)}`;
  if (action.type === 'lose') return `lose-${action.percent}`;
  return [action.type, ...action.links.map((ends) => ends.map(numberOf).join('.'))].join('-');
}

function numberOf(id: NodeId): number {
  return SERVERS.indexOf(id) + 1;
}

/** Decodes a run and its end time from a URL fragment; `null` if the fragment is invalid. */
export function parseLink(fragment: string): (Recording & { readonly end: number }) | null {
  const fields = new URLSearchParams(fragment);
  const seed = wholeNumber(fields.get('seed'), 0, 2 ** 32 - 1);
  const size = wholeNumber(fields.get('servers'), 1, 7);
  const end = wholeNumber(fields.get('end'), 0, MAX_RUN_MS);
  const texts = fields.get('do')?.split(',') ?? [];
  const actions = texts.map(parseTimedAction).filter((action) => action !== null);
  const ordered = actions.every(({ at }, i) => i === 0 || actions[i - 1]!.at <= at);
  const isValid = actions.length === texts.length && actions.length <= MAX_ACTIONS && ordered;
  return seed === null || size === null || end === null || !isValid ? null : { seed, size, end, actions };
}

function parseTimedAction(text: string): TimedAction | null {
  const [time = '', type = '', ...rest] = text.split('-');
  const at = Number(time);
  const action = parseAction(type, rest);
  return /^\d+(\.\d+)?$/.test(time) && at <= MAX_RUN_MS && at % STEP_MS === 0 && action !== null
    ? { at, action }
    : null;
}

function parseAction(type: string, rest: readonly string[]): Action | null {
  const [first = '', ...more] = rest;
  const nodeAction = NODE_ACTIONS.find((one) => one === type);
  if (nodeAction !== undefined) {
    const node = serverOf(first);
    return node === null || more.length > 0 ? null : { type: nodeAction, node };
  }
  if (type === 'lose') {
    const percent = wholeNumber(first, 0, 100);
    return percent === null || more.length > 0 ? null : { type, percent };
  }
  if (type !== 'cut' && type !== 'mend') return null;
  const links = rest.map(parsePair).filter((pair) => pair !== null);
  return links.length === rest.length && links.length <= SERVERS.length ** 2 ? { type, links } : null;
}

function parsePair(text: string): Pair | null {
  const [a = null, b = null, ...more] = text.split('.').map(serverOf);
  return a === null || b === null || a === b || more.length > 0 ? null : [a, b];
}

function serverOf(text: string): NodeId | null {
  return /^[1-9]$/.test(text) ? SERVERS[Number(text) - 1]! : null;
}

function wholeNumber(text: string | null, min: number, max: number): number | null {
  const value = Number(text);
  return text !== null && /^\d+$/.test(text) && value >= min && value <= max ? value : null;
}
