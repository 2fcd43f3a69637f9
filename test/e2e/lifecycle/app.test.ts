import { temporaryDirectory } from '../../io/storage/temporary-journal.js';
import { describeAppLifecycle } from './app.js';

describeAppLifecycle('SQLite', async () => {
  const url = `sqlite:${await temporaryDirectory()}/shop.db`;
  return { argumentsOf: () => [url] };
});
