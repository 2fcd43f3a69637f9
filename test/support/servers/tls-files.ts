import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Authority } from '../../transport/certificates.ts';

/** Creates a certificate for an IP address, shared by servers and clients, and writes it to files. */
export async function writeTlsFiles(address = '127.0.0.1') {
  const authority = await Authority.create('engines');
  const { ca, cert, key } = await authority.issue('server', { names: [{ type: 'ip', value: address }] });
  const folder = await mkdtemp(join(tmpdir(), 'quorate-tls-'));
  const write = async (name: string, text: string): Promise<string> => {
    await writeFile(join(folder, name), text);
    return join(folder, name);
  };
  const paths = { ca: await write('ca', ca), cert: await write('cert', cert), key: await write('key', key) };
  return {
    tls: { ca, cert, key },
    paths,
    /** Query parameters for a `--store` URL. */
    parameters: `ca-file=${paths.ca}&cert-file=${paths.cert}&key-file=${paths.key}`,
    /** Writes another file, and returns its path. */
    write,
    [Symbol.asyncDispose]: () => rm(folder, { recursive: true }),
  };
}
