import type { Entry } from '../../../services/coordination/entry.ts';
import type { CoordinationStore, WatchEvent } from '../../../services/coordination/store.ts';
import { shutdownSignal, type Streams } from '../shell.ts';
import { escapeControls } from '../terminal.ts';
import type { StoreCommand } from './arguments.ts';

type KeyCommand = Extract<StoreCommand, { readonly type: 'get' | 'put' | 'delete' | 'list' | 'watch' }>;

/** Formats a key or value for output. */
type Format = (value: string) => string;

/** Runs a command of `quorate kv`. Returns the exit code: 1 when there is no such key. */
export async function runKeyCommand(
  store: CoordinationStore,
  { type, key, value, json }: KeyCommand,
  { out, isTerminal = false, closed }: Streams,
): Promise<number> {
  const print = (data: object, text: string): void => out(json ? `${JSON.stringify(data)}\n` : text);
  const format: Format = isTerminal ? escapeControls : (raw) => raw;
  switch (type) {
    case 'get': {
      const entry = await store.get(key);
      if (entry === null) print({ key, value: null }, '');
      else print(entryJson(entry), `${entry.text}\n`);
      return entry === null ? 1 : 0;
    }
    case 'put': {
      const revision = await store.put(key, value);
      print({ key, revision: String(revision) }, '');
      return 0;
    }
    case 'delete': {
      const deleted = await store.delete(key);
      print({ key, deleted }, '');
      return deleted ? 0 : 1;
    }
    case 'list': {
      for (const entry of (await store.list(key)).entries)
        print(entryJson(entry), row([entry.key, entry.text], format));
      return 0;
    }
    case 'watch': {
      const signal = shutdownSignal(closed);
      try {
        for await (const event of store.watch(key, { signal })) print(eventJson(event), eventText(event, format));
      } catch (error) {
        if (!signal.aborted) throw error;
      }
      return 0;
    }
  }
}

function entryJson({ key, text, revision }: Entry): object {
  return { key, value: text, revision: String(revision) };
}

function eventJson(event: WatchEvent): object {
  if (event.type === 'put') return { type: 'put', ...entryJson(event.entry) };
  const revision = String(event.revision);
  if (event.type === 'delete') return { type: 'delete', key: event.key, revision };
  return { type: 'resync', entries: event.entries.map(entryJson), revision };
}

/** The rows that `kv watch` prints for an event. */
export function eventText(event: WatchEvent, format: Format): string {
  if (event.type === 'put') return row(['put', event.entry.key, event.entry.text], format);
  if (event.type === 'delete') return row(['delete', event.key], format);
  return event.entries.map(({ key, text }) => row(['is', key, text], format)).join('');
}

function row(cells: readonly string[], format: Format): string {
  return `${cells.map(format).join('\t')}\n`;
}
