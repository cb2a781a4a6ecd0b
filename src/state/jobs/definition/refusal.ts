/** A mistake with which a job isn't saved. */
export interface Refusal {
  /** The path of the offending key, such as `executor_config.headers`. */
  readonly field: string;
  /** Says what to write instead. */
  readonly text: string;
  /**
   * Set if the job fails visibly or never starts, and Dkron's clients expect that it is saved. The API then only warns
   * about a job in Dkron's spelling.
   */
  readonly isAcceptedByDkron?: true;
}
