import { QuorateError } from '../../../base/core/errors.ts';
import type { Report } from '../../../base/core/report.ts';
import { nullOnError } from '../../../io/client/errors.ts';
import type { ConsulClient } from './client.ts';
import { isLiteral, KeyCodec } from './keys.ts';

/**
 * Chooses whether the store's key prefix is escaped in Consul, and returns the matching codec. By default the prefix is
 * escaped, like keys. But operators write ACL policies for the literal prefix, so the literal form is used if the ACL
 * token has more permissions on that form.
 */
export async function chooseKeys(client: ConsulClient, prefix: string, report: Report): Promise<KeyCodec> {
  const [encoded, literal] = [new KeyCodec(prefix, true), new KeyCodec(prefix, false)];
  if (encoded.storedPrefix === prefix || !isLiteral(prefix)) return encoded;
  const permission = await probePermission(client, encoded);
  if (permission === WRITE || (await probePermission(client, literal)) <= permission) return encoded;
  const why = `the token may not write ${encoded.storedPrefix}, so the keys are under ${prefix}`;
  const remedy =
    'pass encodePrefix: false in all processes; otherwise a process with more rights will miss these keys and locks';
  report(new QuorateError('unauthorized', `${why}; ${remedy}`));
  return literal;
}

const [NONE, READ, WRITE] = [0, 1, 2];

/** Returns the token's permission on the keys (`NONE`, `READ` or `WRITE`), by trying a write and then a read. */
async function probePermission(client: ConsulClient, keys: KeyCodec): Promise<number> {
  // Tests write access without side effects: no key has the index 0, so this conditional delete never matches.
  const deletion = client.transact([{ KV: { Verb: 'delete-cas', Key: keys.encode('quorate'), Index: 0 } }]);
  if ((await nullOnError('unauthorized', deletion)) !== null) return WRITE;
  const read = client.request({ path: `kv/${keys.path('quorate')}`, accept: 404, decode: () => READ });
  return (await nullOnError('unauthorized', read)) ?? NONE;
}
