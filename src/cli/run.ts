import { parseArgs } from 'node:util';
import { readTextFile } from '../config/node/text-file.js';
import { isQuorateError, meaningOf } from '../core/index.js';
import { doubtsAbout, parseCommand } from './arguments.js';
import { helpOf } from './help.js';
import { JournalCommands } from './journal.js';
import { UsageError, type Streams } from './shell.js';
import {
  isStoreCommand,
  LOCK_OPTIONS,
  parseStoreCommand,
  START_OPTIONS,
  type StoreCommand,
} from './store/arguments.js';
import { printStatus, runMember } from './store/cluster.js';
import { connectTo } from './store/connect.js';
import { runKeyCommand } from './store/keys.js';
import { runLocked } from './store/locked-command.js';
import { isSuperviseCommand, parseSuperviseCommand, SUPERVISE_OPTIONS } from './supervise/arguments.js';
import { runSuperviseCommand } from './supervise/run.js';
import { parseTransactionCommand, TRANSACTION_OPTIONS } from './transactions/arguments.js';
import { runTransactionCommand } from './transactions/run.js';

/**
 * Runs one command and resolves to its exit code: 0 as wished, 1 what was checked does not hold or could not be done,
 * 2 the call or its input is wrong.
 */
export async function runCommand(args: readonly string[], streams: Streams): Promise<number> {
  try {
    const call = commandFirst(args);
    if (isStoreCommand(call)) return await runStoreCommand(parseStoreCommand(call, process.env), streams);
    if (call[0] === 'transactions')
      return await runTransactionCommand(parseTransactionCommand(call, process.env), streams);
    if (isSuperviseCommand(call)) return await runSuperviseCommand(parseSuperviseCommand(call), streams);
    const command = parseCommand(args);
    const commands = new JournalCommands(streams.out, command.json);
    switch (command.type) {
      case 'help':
        streams.out(helpOf(command.topic));
        return 0;
      case 'version':
        streams.out(`${await version()}\n`);
        return 0;
      case 'check':
        await commands.check(command.directory);
        return 0;
      case 'backup':
        if (command.regularly === null) await commands.backup(command.directory, command.target);
        else await commands.backUpRegularly(command, command.regularly, (text) => streams.error(`quorate: ${text}\n`));
        return 0;
      case 'restore':
        for (const doubt of doubtsAbout(command)) streams.error(`quorate: WARNING: ${doubt}\n`);
        await commands.restore(command);
        return 0;
    }
  } catch (error) {
    return fail(error, args.includes('--json'), streams);
  }
}

/** The same call with its command first: options may stand before it. */
function commandFirst(args: readonly string[]): readonly string[] {
  const options = {
    ...START_OPTIONS,
    ...LOCK_OPTIONS,
    ...TRANSACTION_OPTIONS,
    ...SUPERVISE_OPTIONS,
    'as-new-cluster': { type: 'string' },
  } as const;
  const { tokens } = parseArgs({ args: [...args], options, strict: false, allowPositionals: true, tokens: true });
  const at = tokens.find(({ kind }) => kind !== 'option')?.index ?? 0;
  return [...args.slice(at, at + 1), ...args.slice(0, at), ...args.slice(at + 1)];
}

/** The file is as far from here in the sources as it is from the program that is built of them. */
async function version(): Promise<string> {
  const text = await readTextFile(new URL('../../package.json', import.meta.url));
  return (JSON.parse(text) as { readonly version: string }).version;
}

function fail(error: unknown, json: boolean, { out, error: tell }: Streams): number {
  const { code, message, path, offset } = describe(error);
  tell(`quorate: ${message}\n`);
  if (json) out(`${JSON.stringify({ ok: false, code, path, offset, message })}\n`);
  if (isQuorateError(error)) return meaningOf(error).exit ?? 1;
  return error instanceof UsageError ? 2 : 1;
}

function describe(error: unknown): { code: string; message: string; path: string | null; offset: number | null } {
  const message = error instanceof Error ? error.message : String(error);
  const code = isQuorateError(error) ? error.code : error instanceof UsageError ? 'usage' : 'error';
  const { path, offset } = Object(error) as { path?: unknown; offset?: unknown };
  return {
    code,
    message: isQuorateError(error) ? `${message} [${code}]` : message,
    path: typeof path === 'string' ? path : null,
    offset: typeof offset === 'number' ? offset : null,
  };
}

/** Runs a command that uses a store. Returns the exit code. */
async function runStoreCommand(command: StoreCommand, { out, error }: Streams): Promise<number> {
  if (command.type === 'help') {
    out(helpOf(command.topic));
    return 0;
  }
  if (command.type === 'start') {
    await runMember(command, out);
    return 0;
  }
  const store = await connectTo(command.store);
  try {
    switch (command.type) {
      case 'status':
        await printStatus(store, command.json, out);
        return 0;
      case 'lock':
      case 'elect':
        return await runLocked(store, command, error);
      default:
        return await runKeyCommand(store, command, out);
    }
  } finally {
    await store.close();
  }
}
