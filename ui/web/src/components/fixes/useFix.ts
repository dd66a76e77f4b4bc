import { useMutation } from "@tanstack/react-query";
import { client } from "../../api/queries";
import { troubles } from "../../api/troubles";
import { say, sayProblem } from "../../app/toast";

/** Runs a fix, shows the sentence that it returns or its error, and reads the troubles again. */
export function useFix<Input = void>(fix: (input: Input) => Promise<string>) {
  return useMutation({
    mutationFn: fix,
    onSuccess: (done) => {
      say(done);
      return client.invalidateQueries(troubles);
    },
    onError: sayProblem,
  });
}
