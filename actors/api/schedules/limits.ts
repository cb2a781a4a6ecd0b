export const agendaLimits = {
  /**
   * Maximum number of jobs whose past runs are read for an agenda. If there are more, those with the latest runs are
   * chosen. Reading them takes about a second, split into short steps.
   */
  agendaPastJobs: 5_000,
  /**
   * A job that is due more often than this per hour is left out of the agenda, unless the client requests such jobs.
   */
  agendaRunsPerHour: 4,
  /** Maximum number of jobs that are listed with details in one agenda. */
  agendaJobs: 1_000,
} as const;

export const forecastLimits = {
  /** Maximum number of job names in a response that lists which jobs are due in one minute. */
  listedDueJobs: 100,
} as const;
