import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { describeAppLifecycle } from './app.ts';

describeAppLifecycle('SQLite', async () => {
  const url = `sqlite:${await temporaryDirectory()}/shop.db`;
  return { argumentsOf: () => [url] };
});
