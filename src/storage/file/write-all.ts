/**
 * Writes `source` at a file position. Calls `done` with an error or `null`, and the bytes written, which may be fewer.
 */
export type WriteSome = (
  source: Uint8Array,
  position: number,
  done: (error: Error | null, bytesWritten: number) => void,
) => void;

/**
 * Writes all of `source` at `position`. The OS may do a short write, at a size limit or on a nearly full disk; the next
 * call then continues or reports the error.
 *
 * @throws the error of `write`; an error with code `EIO` if `write` writes nothing and reports no error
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
