import { reasonOf } from '../../../core/reason.ts';
import { systemClock } from '../../../core/system.ts';
import { sleepInBackground } from '../../../core/waiting/index.ts';

/** The shortest interval between two looks at a file whose folder is busy, in milliseconds. */
const CHECK_MS = 50;

interface Watch {
  /** The content that the watch's config may be using; `undefined` if there are several candidates. */
  content?: string | undefined;
  hasRead?: true;
}

/** Tells the changes of a file from the other events in its folder, such as writes to a log. */
export class FileChanges {
  readonly #readText: () => Promise<string>;
  readonly #watches = new Set<Watch>();

  constructor(readText: () => Promise<string>) {
    this.#readText = readText;
  }

  /** Reads the file for a config. */
  async read(): Promise<string> {
    const reading = this.#readText();
    const content = await contentOf(reading);
    for (const watch of this.#watches) {
      watch.content = watch.hasRead && watch.content !== content ? undefined : content;
      watch.hasRead = true;
    }
    return reading;
  }

  /** Returns a function to call for each event in the file's folder, which calls `changed` if the file is affected. */
  filterEvents(changed: () => void): { readonly onEvent: () => void; readonly close: () => void } {
    const watch: Watch = {};
    let [isChecking, hasEvent] = [false, false];
    const check = async (): Promise<void> => {
      for (isChecking = true; hasEvent && this.#watches.has(watch); await sleepInBackground(systemClock, CHECK_MS)) {
        hasEvent = false;
        const content = await contentOf(this.#readText());
        if (content !== watch.content && this.#watches.has(watch)) changed();
        watch.content = content;
      }
      isChecking = false;
    };
    this.#watches.add(watch);
    return {
      onEvent() {
        hasEvent = true;
        if (!isChecking) void check();
      },
      close: () => void this.#watches.delete(watch),
    };
  }
}

/** A file's text, or the error of reading it. */
function contentOf(reading: Promise<string>): Promise<string> {
  return reading.then(
    (text) => `+${text}`,
    (error: unknown) => `-${reasonOf(error)}`,
  );
}
