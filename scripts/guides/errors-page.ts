/** Generates the error codes guide from the error table and its source comments. */
import { readFileSync } from 'node:fs';
import { ERRORS, type ErrorCode } from '../../src/core/error-table.ts';
import { httpStatusOf, QuorateError } from '../../src/entries/core.ts';
import { formatAs } from './format.ts';

/** The path of the generated page. */
export const PAGE = new URL('../../docs/guide/errors.md', import.meta.url);

const KIND = /\/\*\* (.+) \*\/\n.*defineKind\('(.+)', '.+', '(.+)', '(.+)', \d+\)/g;
const HEADING = /^ {2}\/\/ ## (.+)$/m;
const ROW = /^ {2}'?([a-z-]+)'?: .*, \/\/ (.+)$/gm;

const INTRODUCTION = `---
title: Error codes
description: What each error code means, whether a retry is safe, and what to do about it.
api: [core]
---

<!-- Written by npm run docs:errors. Edit src/core/error-table.ts or scripts/guides/errors-page.ts instead. -->

# Error codes

quorate throws \`QuorateError\`s. Compare their \`code\`, which is stable across versions. Messages may change. \`cause\` holds the underlying error, if there is one.

Test for them with \`isQuorateError(error, code?)\`. Both it and \`instanceof\` also recognise errors from another copy of the package.

\`\`\`ts
import { isQuorateError, isTemporary, meaningOf, TimeoutError } from 'quorate/core';

const error: unknown = new TimeoutError('the store', 500);
console.log(isQuorateError(error, 'timeout')); // true
console.log(isTemporary(error)); // true
console.log(meaningOf(error).outcome); // unknown
\`\`\`

Before you retry a call, ask two questions:

1. **Is it safe?** The \`outcome\` \`failed\` means that the call had no effect. After \`unknown\`, it may have happened, or may still happen. In that case, retry only idempotent calls.
2. **Can it help?** \`isTemporary(error)\` says that the same call may succeed later. \`isFinal(error)\` says that it will fail again. Both are false when neither is known, as for a \`TypeError\` or a custom code.

| Function from \`quorate/core\` | What it returns |
| --- | --- |
| \`meaningOf(error)\` | \`kind\`, \`outcome\`, \`duration\`, \`fault\` and the \`grpc\` status |
| \`httpStatusOf(error)\` | the HTTP status that an RPC server responds with; for custom codes, 422 if the call was refused, and 500 otherwise |
| \`wasNotSent(error)\` | whether the error proves that the request was never sent: a refused connection, a failed DNS lookup or a failed TLS handshake |
| \`reasonOf(error)\` | the message of any thrown value, including all messages of an \`AggregateError\` |

\`meaningOf\`, \`isTemporary\`, \`isFinal\` and \`wasNotSent\` also read wrapped errors through \`cause\`, and recognise the network errors of Node.js and \`fetch\`. The type \`ErrorCode\` lists all codes.

## The outcome describes the whole call

An error has the outcome \`failed\` only if nothing that your call began had an effect. If an earlier attempt got no response, or an earlier step succeeded, the error keeps its class, code and details, but its outcome is \`unknown\`. For another package's error, ask \`meaningOf\`.

quorate cannot see the steps inside your own function. So an error that your function only passes on is treated like this:

| Your function | The error's outcome |
| --- | --- |
| an RPC handler, a saga step | \`unknown\`. A refusal keeps its HTTP status, does not open a circuit breaker, and still aborts a saga. |
| the function of a lock's \`run\`, of \`SessionReplica.run\` or of \`writeOn\`; a handler of \`openRequests\` | \`unknown\`. |
| any other, such as the task of a \`Retry\` | It describes only the function's last call. |

A \`RequestError\` or \`FinalError\` that your function creates keeps its outcome, so pass it \`outcome: 'unknown'\` after the first effect. That is the default for codes such as \`timeout\` and \`internal\`. With another retry library, retry only if \`meaningOf(error).outcome\` is \`failed\`.

So a \`Retry\` around a lock does not repeat the earlier steps, including those outside quorate:

\`\`\`ts
import { memoryStore, Mutex } from 'quorate/coordination';
import { meaningOf } from 'quorate/core';
import { Retry } from 'quorate/resilience';

await using store = memoryStore();
await store.put('receipt', 'of another order');
const mutex = new Mutex(store, 'order-7');

async function pay(): Promise<void> {
  console.log('charging the card'); // => charging the card
  await store.put('receipt', 'paid', { ifRevision: 0n }); // refused, because the key exists
}

try {
  await new Retry().run(() => mutex.run(pay, { timeoutMs: 1000 })); // retries only a busy lock
} catch (error) {
  console.log(meaningOf(error).outcome); // => unknown
}
\`\`\`

## Kinds

Each code has a kind. RPC clients and HTTP balancers count only errors that are the server's fault against its health. Breakers, throttles and \`retrying\` also count refusals such as \`not-found\`, but never the kind \`not-yet\`. An \`OverloadedError\` or \`RefusedError\` comes from a limit in your own process, so it counts as the caller's fault. A \`MalformedError\` means that your process could not parse what it received, so its kind is \`broken\`.

`;

const OUTCOMES =
  'The tables below give the usual outcome of each code. Always trust the `outcome` of the error itself, which [describes the whole call](#the-outcome-describes-the-whole-call).';

function table(head: readonly string[], rows: readonly (readonly unknown[])[]): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

function rowOf([, code, meaning]: RegExpExecArray): unknown[] {
  const { kind, outcome, grpc } = ERRORS[code as ErrorCode];
  return [`\`${code}\``, meaning, kind, outcome, httpStatusOf(new QuorateError(code!, '', { outcome })), grpc];
}

/** Renders the page from the current sources. */
export async function errorsPage(): Promise<string> {
  const source = readFileSync(new URL('../../src/core/error-table.ts', import.meta.url), 'utf8');
  const kinds = [...source.matchAll(KIND)].map(([, meaning, kind, ...more]) => [kind, meaning, ...more]);
  const parts = [INTRODUCTION + table(['Kind', 'Meaning', 'Duration', 'Fault'], kinds), OUTCOMES];
  const sections = source.split(HEADING);
  for (let i = 1; i < sections.length; i += 2) {
    const rows = [...sections[i + 1]!.matchAll(ROW)].map(rowOf);
    parts.push(`## ${sections[i]}`, table(['Code', 'Meaning and remedy', 'Kind', 'Outcome', 'HTTP', 'gRPC'], rows));
  }
  return formatAs('md', parts.join('\n\n'));
}
