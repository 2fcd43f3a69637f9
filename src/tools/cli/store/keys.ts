import type { Entry } from '../../../services/coordination/entry.js';
import type { CoordinationStore, WatchEvent } from '../../../services/coordination/store.js';
import { untilSignal, type Streams } from '../shell.js';
import { asText } from '../terminal.js';
import type { StoreCommand } from './arguments.js';

type KeyCommand = Extract<StoreCommand, { readonly type: 'get' | 'put' | 'delete' | 'list' | 'watch' }>;

/** Formats a key or value for output. */
type Show = (value: string) => string;

/** Runs a command of `quorate kv`. Returns the exit code: 1 when there is no such key. */
export async function runKeyCommand(
  store: CoordinationStore,
  { type, key, value, json }: KeyCommand,
  { out, isTerminal = false, closed }: Streams,
): Promise<number> {
  const tell = (data: object, text: string): void => out(json ? `${JSON.stringify(data)}\n` : text);
  const show: Show = isTerminal ? asText : (exact) => exact;
  switch (type) {
    case 'get': {
      const entry = await store.get(key);
      if (entry === null) tell({ key, value: null }, '');
      else tell(plain(entry), `${entry.text}\n`);
      return entry === null ? 1 : 0;
    }
    case 'put': {
      const revision = await store.put(key, value);
      tell({ key, revision: String(revision) }, '');
      return 0;
    }
    case 'delete': {
      const deleted = await store.delete(key);
      tell({ key, deleted }, '');
      return deleted ? 0 : 1;
    }
    case 'list': {
      for (const entry of (await store.list(key)).entries) tell(plain(entry), row([entry.key, entry.text], show));
      return 0;
    }
    case 'watch': {
      const signal = untilSignal(closed);
      try {
        for await (const event of store.watch(key, { signal })) tell(plainEvent(event), eventText(event, show));
      } catch (error) {
        if (!signal.aborted) throw error;
      }
      return 0;
    }
  }
}

function plain({ key, text, revision }: Entry): object {
  return { key, value: text, revision: String(revision) };
}

function plainEvent(event: WatchEvent): object {
  if (event.type === 'put') return { type: 'put', ...plain(event.entry) };
  const revision = String(event.revision);
  if (event.type === 'delete') return { type: 'delete', key: event.key, revision };
  return { type: 'resync', entries: event.entries.map(plain), revision };
}

/** The rows that `kv watch` prints for an event. */
export function eventText(event: WatchEvent, show: Show): string {
  if (event.type === 'put') return row(['put', event.entry.key, event.entry.text], show);
  if (event.type === 'delete') return row(['delete', event.key], show);
  return event.entries.map(({ key, text }) => row(['is', key, text], show)).join('');
}

function row(cells: readonly string[], show: Show): string {
  return `${cells.map(show).join('\t')}\n`;
}
