import { Button, Modal, PasswordInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api, fieldErrors, must } from "../api/client";
import { Trouble } from "../components/parts";
import { say } from "./toast";

/** Lets the user who is logged in change their password. */
export function ChangePassword({ user, onClose }: { user: string; onClose: () => void }) {
  const [typed, setTyped] = useState({ password: "", new_password: "", again: "" });
  const [differs, setDiffers] = useState(false);
  const { again, ...body } = typed;
  const change = useMutation({
    mutationFn: () => must(api.POST("/api/v1/password", { body })),
    onSuccess: () => {
      say("Your password is changed.");
      onClose();
    },
    gcTime: 0,
  });
  const errors = fieldErrors(change.error);
  const field = (name: keyof typeof typed) => ({
    value: typed[name],
    onChange: (event: React.ChangeEvent<HTMLInputElement>) => {
      setTyped({ ...typed, [name]: event.currentTarget.value });
      setDiffers(false);
    },
    error: errors.get(`/${name}`),
    autoComplete: name === "password" ? "current-password" : "new-password",
    required: true,
    withAsterisk: false,
  });
  return (
    <Modal opened onClose={onClose} closeOnClickOutside={false} zIndex={300} title="Change password">
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          setDiffers(again !== body.new_password);
          if (again === body.new_password) {
            change.mutate();
          }
        }}
      >
        {/* It tells a password manager which of its entries to update. */}
        <input hidden readOnly autoComplete="username" value={user} />
        <PasswordInput label="Present password" data-autofocus {...field("password")} />
        <PasswordInput label="New password" description="At least 8 characters." {...field("new_password")} />
        <PasswordInput label="New password again" {...field("again")} error={differs && "the new passwords differ"} />
        {errors.size === 0 && <Trouble error={change.error} />}
        <p className="quiet">You stay logged in here. Your other sessions end, including logins of the command line.</p>
        <div>
          <Button type="submit" variant="filled" loading={change.isPending}>
            Change password
          </Button>
        </div>
      </form>
    </Modal>
  );
}
