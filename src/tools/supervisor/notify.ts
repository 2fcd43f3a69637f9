import { renameSync, writeFileSync } from 'node:fs';
import { checkOptionKeys } from '../../core/options.ts';

/** What a program tells its supervisor. */
export interface Notice {
  /** Whether the program is ready to do its work. @defaultValue `true` */
  readonly ready?: boolean;
  /** Whether the program leads a group. Leaders are upgraded last. @defaultValue `false` */
  readonly leader?: boolean;
  /** A line of status text for operators. @defaultValue none */
  readonly status?: string;
}

/** The variable that names the file for {@link Notice}. */
export const NOTIFY_VARIABLE = 'QUORATE_NOTIFY';

/**
 * Reports the status of this process to the supervisor that started it. Each call replaces the previous report. Without
 * a supervisor it does nothing.
 *
 * Programs in other languages write the same lines to the file that `QUORATE_NOTIFY` names: `READY=1`, `LEADER=1`,
 * `STATUS=text`.
 *
 * @throws the file system's error if the file cannot be written
 */
export function notifySupervisor(notice: Notice = {}): void {
  const {
    ready = true,
    leader = false,
    status = '',
  } = checkOptionKeys('notifySupervisor', notice, 'ready leader status');
  const path = process.env[NOTIFY_VARIABLE];
  if (path === undefined) return;
  const text = `READY=${Number(ready)}\nLEADER=${Number(leader)}\nSTATUS=${status.replace(/\s+/g, ' ')}\n`;
  writeFileSync(`${path}.new`, text);
  renameSync(`${path}.new`, path);
}

/** Reads what {@link notifySupervisor} writes. Other lines are ignored. */
export function parseNotice(text: string): Required<Notice> {
  const values = new Map(
    text.split('\n').map((line): [string, string] => {
      const at = line.indexOf('=');
      return [line.slice(0, at), line.slice(at + 1)];
    }),
  );
  return {
    ready: values.get('READY') === '1',
    leader: values.get('LEADER') === '1',
    status: (values.get('STATUS') ?? '').slice(0, 200),
  };
}
