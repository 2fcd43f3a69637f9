// Prisma with pg
import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient, type Prisma } from '@prisma/client';
import pg from 'pg';
import { connectionOf, templateQuery, type Query } from 'quorate/sql';

export function prismaIn(query: Query) {
  const client = connectionOf<pg.PoolClient>(query);
  // The adapter takes only a Pool of the copy of pg that it uses itself. This one opens no connection.
  const pool = Object.assign(new pg.Pool(), { query: client.query, connect: async () => client });
  return new PrismaClient({ adapter: new PrismaPg(pool) });
}

export const queryOf = (tx: Prisma.TransactionClient) =>
  templateQuery((parts, ...values) => tx.$queryRaw(parts, ...values));
