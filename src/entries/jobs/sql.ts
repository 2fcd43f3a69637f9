/**
 * Job queues in PostgreSQL, MariaDB, MySQL or SQLite, where a job can be added inside your own transaction.
 *
 * @module jobs/sql
 */
export { sqlJobs, type SqlJobs, type SqlJobsOptions } from '../../services/jobs/sql/sql-jobs.ts';
export { connectPostgresJobs, type PostgresJobsOptions } from '../../services/jobs/sql/connect.ts';
