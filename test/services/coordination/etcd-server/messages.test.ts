import { createRequire } from 'node:module';
import { loadSync } from '@grpc/proto-loader';
import { expect, it } from 'vitest';
import { MESSAGES, type Messages } from '../../../../src/services/coordination/etcd-server/messages.ts';

interface Descriptor {
  readonly name: string;
  readonly field: readonly { name: string; number: number; type: string; typeName: string; label: string }[];
}

const definitions = loadSync(createRequire(import.meta.url).resolve('etcd3/proto/rpc.proto'), { keepCase: true });
const descriptorOf = (name: string): Descriptor =>
  (definitions[`etcdserverpb.${name}`] ?? definitions[`mvccpb.${name.split('.').at(-1)}`])!.type as Descriptor;

/** Normalizes a type name, so that types with the same wire format compare equal. */
const onWire = (type: string): string =>
  type.replace('TYPE_', '').toLowerCase().replace('enum', 'int32').replace('string', 'bytes');

/** Lists the fields whose number, type or `repeated` label differs from etcd's, including in nested messages. */
function differences(fields: Messages[0], message: string): string[] {
  return Object.entries(fields).flatMap(([name, [number, type, repeated]]) => {
    const theirs = descriptorOf(message).field.find((field) => field.name === name);
    const isSame =
      theirs?.number === number &&
      onWire(theirs.type) === (typeof type === 'string' ? onWire(type) : 'message') &&
      (theirs.label === 'LABEL_REPEATED') === (repeated !== undefined);
    if (!isSame) return [`${message}.${name}`];
    return typeof type === 'object' ? differences(type, theirs.typeName) : [];
  });
}

it.each(Object.keys(MESSAGES))('the fields of %s match the `.proto` definitions in the `etcd3` package', (method) => {
  const [request, answer] = MESSAGES[method]!;
  const name = method === 'Compact' ? 'Compaction' : method;
  expect([...differences(request, `${name}Request`), ...differences(answer, `${name}Response`)]).toEqual([]);
});
