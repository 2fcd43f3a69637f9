/**
 * Opens and verifies a journal's attached files, for backups and inspection. These files hold stream records, and are
 * stored in the journal's directory.
 */
import { join } from 'node:path';
import { decodeManifest, findDamage, manifestsIn, type RecordFile } from '../record-files.ts';
import { JournalError } from './errors.ts';
import type { OpenFile } from './file-layer.ts';
import { isAttached } from './recovery.ts';
import type { JournalState } from './store.ts';

const REMEDY =
  'A running member fetches damaged records from the others, so try again later, or use another member or backup. ' +
  'If no copy is left, trim or delete the stream. "quorate journal backup --accept-truncated" copies what is left';

/** A file that can be copied into a backup. */
export interface SourceFile extends Pick<OpenFile, 'read'> {
  readonly name: string;
  readonly bytes: number;
}

/** Opens the attached files in a point-in-time view of a journal. */
export async function openAttachedFiles({ fileLayer, directory }: JournalState): Promise<SourceFile[]> {
  const openFile = async (name: string): Promise<SourceFile> => {
    const file = await fileLayer.open(join(directory, name), 'read');
    return { name, bytes: await file.size(), read: (target, position) => file.read(target, position) };
  };
  return Promise.all((await fileLayer.list(directory)).filter(isAttached).map(openFile));
}

/**
 * Verifies the checksums of the stream record files that the last snapshot's manifest lists. Later records are in the
 * journal itself. Returns `false` if there is no manifest to verify them by.
 *
 * @throws JournalError with code `journal-missing-file` or `journal-corrupt`
 */
export async function verifyAttached(directory: string, attached: readonly SourceFile[]): Promise<boolean> {
  const filesByName = new Map(attached.map((file) => [file.name, file]));
  const manifest = await readManifest(directory, filesByName);
  for (const file of manifest ?? []) {
    const path = join(directory, file.name);
    const source = filesByName.get(file.name);
    if (source === undefined) {
      const message = `${path} is missing: the last snapshot has ${file.to - file.start} bytes of records in it. ${REMEDY}`;
      throw new JournalError('journal-missing-file', message, { path });
    }
    const [first] = await findDamage(file, { from: file.start, to: file.to }, (at, length) => read(source, at, length));
    if (first !== undefined) throw corruptError(path, first.from - file.from);
  }
  return manifest !== undefined;
}

/** Reads the newest valid manifest. If the newest file is incomplete, the previous manifest still exists. */
async function readManifest(
  directory: string,
  filesByName: ReadonlyMap<string, SourceFile>,
): Promise<RecordFile[] | undefined> {
  const names = manifestsIn([...filesByName.keys()]);
  for (const name of names) {
    const file = filesByName.get(name)!;
    const manifest = decodeManifest(await read(file, 0, file.bytes));
    if (manifest !== undefined) return manifest;
  }
  if (names.length > 0) throw corruptError(join(directory, names[0]!), 0);
  return undefined;
}

async function read(file: SourceFile, at: number, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  return bytes.subarray(0, await file.read(bytes, at));
}

function corruptError(path: string, offset: number): JournalError {
  const message = `${path} is corrupt at byte ${offset}: a checksum is wrong, or the file ends too early. ${REMEDY}`;
  return new JournalError('journal-corrupt', message, { path, offset });
}
