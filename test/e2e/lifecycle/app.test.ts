import { temporaryDirectory } from '../../io/storage/temporary-place.js';
import { lifecycleOfApp } from './app.js';

lifecycleOfApp('SQLite', async () => {
  const url = `sqlite:${await temporaryDirectory()}/shop.db`;
  return { argumentsOf: () => [url] };
});
