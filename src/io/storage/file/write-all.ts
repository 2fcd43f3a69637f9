/** Writes `source` at a position of a file, and tells how many bytes it wrote: perhaps fewer. `error` is `null` for none. */
export type WriteSome = (
  source: Uint8Array,
  position: number,
  done: (error: Error | null, bytesWritten: number) => void,
) => void;

/**
 * Writes all of `source` at `position`. A system may write fewer bytes than it was asked to, at a limit or when the disk
 * is nearly full; the next call then goes on or says why it cannot.
 *
 * @throws the error of `write`; an error with code `EIO` when it writes nothing and does not say why
 */
export function writeAll(write: WriteSome, source: Uint8Array, position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const { length } = source;
    if (length === 0) return resolve();
    write(source, position, (error, bytesWritten) => {
      if (error !== null) reject(error);
      else if (bytesWritten >= length) resolve();
      else if (bytesWritten > 0) resolve(writeAll(write, source.subarray(bytesWritten), position + bytesWritten));
      else
        reject(Object.assign(new Error(`EIO: a write of ${length} bytes at ${position} wrote none`), { code: 'EIO' }));
    });
  });
}
