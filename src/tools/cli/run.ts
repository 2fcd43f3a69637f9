import { parseArgs } from 'node:util';
import { meaningOf } from '../../core/error-meaning.ts';
import { isQuorateError } from '../../core/errors.ts';
import { readTextFile } from '../../core/node/text-file.ts';
import { parseCommand } from './arguments.ts';
import { helpText } from './help.ts';
import { JOBS_OPTIONS, parseJobsCommand } from './jobs/arguments.ts';
import { runJobsCommand } from './jobs/run.ts';
import { runJournalCommand } from './journal.ts';
import { copyKeys } from './move/keys.ts';
import { printMoveReport } from './move/report.ts';
import { UsageError, type Streams } from './shell.ts';
import { isStoreCommand, LOCK_OPTIONS, parseStoreCommand, type StoreCommand } from './store/arguments.ts';
import { CLUSTER_OPTIONS } from './store/cluster-arguments.ts';
import { operate } from './store/cluster.ts';
import { connectTo } from './store/connect.ts';
import { runKeyCommand } from './store/keys.ts';
import { runLocked } from './store/locked-command.ts';
import { runMember } from './store/member.ts';
import { resolvePod } from './store/stateful-set.ts';
import { parseStreamCommand, STREAM_OPTIONS } from './stream/arguments.ts';
import { runStreamCommand } from './stream/run.ts';
import { isSuperviseCommand, parseSuperviseCommand, SUPERVISE_OPTIONS } from './supervise/arguments.ts';
import { runSuperviseCommand } from './supervise/run.ts';
import { withoutControlCodes } from './terminal.ts';
import { parseTransactionCommand, TRANSACTION_OPTIONS } from './transactions/arguments.ts';
import { runTransactionCommand } from './transactions/run.ts';

/**
 * Runs one command and resolves to its exit code: 0 for success, 1 if the command failed or found a problem, 2 for
 * invalid arguments or input.
 */
export async function runCommand(args: readonly string[], rawStreams: Streams): Promise<number> {
  const streams = withoutControlCodes(rawStreams);
  try {
    const argv = commandFirst(args);
    if (isStoreCommand(argv)) return await runStoreCommand(parseStoreCommand(argv, process.env), streams);
    if (argv[0] === 'transactions')
      return await runTransactionCommand(parseTransactionCommand(argv, process.env), streams);
    if (argv[0] === 'jobs') return await runJobsCommand(parseJobsCommand(argv.slice(1), process.env), streams);
    if (argv[0] === 'stream') return await runStreamCommand(parseStreamCommand(argv.slice(1), process.env), streams);
    if (isSuperviseCommand(argv)) return await runSuperviseCommand(parseSuperviseCommand(argv), streams);
    const command = parseCommand(args, process.env);
    if (command.type === 'help') streams.out(helpText(command.topic));
    else if (command.type === 'version') streams.out(`${await version()}\n`);
    else await runJournalCommand(command, streams);
    return 0;
  } catch (error) {
    return reportFailure(error, args.includes('--json'), streams);
  }
}

/** Moves the command name to the front, since options may precede it. */
function commandFirst(args: readonly string[]): readonly string[] {
  const options = {
    ...CLUSTER_OPTIONS,
    ...LOCK_OPTIONS,
    ...TRANSACTION_OPTIONS,
    ...JOBS_OPTIONS,
    ...STREAM_OPTIONS,
    ...SUPERVISE_OPTIONS,
    'as-new-cluster': { type: 'string' },
  } as const;
  const { tokens } = parseArgs({ args: [...args], options, strict: false, allowPositionals: true, tokens: true });
  const index = tokens.find(({ kind }) => kind !== 'option')?.index ?? 0;
  return [...args.slice(index, index + 1), ...args.slice(0, index), ...args.slice(index + 1)];
}

/** Reads the version from the package's `package.json`. */
async function version(): Promise<string> {
  const text = await readTextFile(new URL(import.meta.resolve('quorate/package.json')));
  return (JSON.parse(text) as { readonly version: string }).version;
}

function reportFailure(error: unknown, json: boolean, { out, error: printError }: Streams): number {
  const text = error instanceof Error ? error.message : String(error);
  const code = isQuorateError(error) ? error.code : error instanceof UsageError ? 'usage' : 'error';
  const message = isQuorateError(error) ? `${text} [${code}]` : text;
  const { path, offset } = Object(error) as { path?: unknown; offset?: unknown };
  const location = { path: typeof path === 'string' ? path : null, offset: typeof offset === 'number' ? offset : null };
  // Indent continuation lines, so that a value in the message cannot forge a log line (log injection).
  printError(`quorate: ${message.replace(/\n(?! )/g, '\n  ')}\n`);
  if (json) out(`${JSON.stringify({ ok: false, code, ...location, message })}\n`);
  if (isQuorateError(error)) return meaningOf(error).exit ?? 1;
  return error instanceof UsageError ? 2 : 1;
}

/** Runs a command that uses a store. Returns the exit code. */
async function runStoreCommand(command: StoreCommand, streams: Streams): Promise<number> {
  const { out, error } = streams;
  if (command.type === 'help') {
    out(helpText(command.topic));
    return 0;
  }
  if (command.type === 'start') {
    await runMember(await resolvePod(command), streams);
    return 0;
  }
  if (command.type === 'operate') return operate(command, streams);
  await using store = await connectTo(command.store);
  switch (command.type) {
    case 'lock':
    case 'elect':
      return await runLocked(store, command, error);
    case 'copy': {
      await using target = await connectTo(command.to);
      return printMoveReport(await copyKeys(store, target, command.unsafe), command.json, streams);
    }
    default:
      return await runKeyCommand(store, command, streams);
  }
}
