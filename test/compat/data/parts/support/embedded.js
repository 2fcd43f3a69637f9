import { join } from 'node:path';
import { openApp } from 'quorate/app';
import { keep, temporary } from './tools.js';

/** An embedded app with one member, in the shape of the other engines. It has a `url` once it is open. */
export function startEmbedded() {
  let directory = temporary();
  let app;
  return {
    async open(options) {
      app = await openApp('quorate://a=127.0.0.1:4122', {
        ...options,
        id: 'a',
        listen: { host: '127.0.0.1', port: 0 },
        directory,
      });
      await app.ready();
      this.url = `quorate://a=${app.member.transport.address}`;
      return app;
    },
    /** @param afterSnapshot - makes the changes that only the log will hold */
    async dump(folder, afterSnapshot) {
      await app.member.node.snapshot();
      await afterSnapshot?.();
      keep(directory, join(folder, 'a'));
    },
    load(folder) {
      directory = join(folder, 'a');
    },
  };
}
