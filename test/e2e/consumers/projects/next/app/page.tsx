import { connection } from 'next/server';
import { getMails } from '../lib/app';

export default async function Page() {
  await connection();
  const { done } = await (await getMails()).counts();
  return <p>{`${done} done`}</p>;
}
