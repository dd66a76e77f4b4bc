import { Menu, useMantineColorScheme } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api, must } from "../api/client";
import { hasUnsaved } from "../api/live";
import { logOut, useSession } from "../api/session";
import { Confirm } from "../components/Confirm";
import { Icon } from "../components/Icon";
import { BASE_PATH } from "../lib/plane/basePath";
import { grantText, isLimited, personOf } from "../lib/plane/rights";
import { ChangePassword } from "./ChangePassword";
import { LoginToken } from "./LoginToken";
import { setPrefs, usePrefs } from "./prefs";
import { sayProblem } from "./toast";

/** Who is logged in, with their settings for this browser. */
export function UserMenu() {
  const session = useSession();
  const { zone } = usePrefs();
  const { colorScheme, setColorScheme } = useMantineColorScheme();
  const [changesPassword, setChangesPassword] = useState(false);
  const [isLeaving, setLeaving] = useState(false);
  const token = useMutation({
    mutationFn: () => must(api.POST("/api/v1/login/token")),
    onError: sayProblem,
    gcTime: 0,
  });
  if (session.phase !== "in") {
    return null;
  }
  const leave = () => logOut().catch(sayProblem);
  const { actor, role, grants } = session.session;
  const roles = [...new Set(grants.map(grantText))];
  const isMixed = role && grants.some(isLimited);
  return (
    <Menu position="top-start" width={240}>
      <Menu.Target>
        <button type="button" className="item">
          <Icon name="user" />
          <span className="cut">{personOf(actor)}</span>
          <span className="push small">{isMixed ? `${role} +` : (role ?? "limited")}</span>
        </button>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Label style={{ overflowWrap: "anywhere" }}>{personOf(actor)} is</Menu.Label>
        <div className="roles">
          {roles.map((text) => (
            <p key={text}>{text}</p>
          ))}
          {roles.length === 0 && <p>without a role</p>}
        </div>
        <Menu.Divider />
        <Menu.Label>Times</Menu.Label>
        {(["local", "utc"] as const).map((one) => (
          <Menu.Item
            key={one}
            closeMenuOnClick={false}
            rightSection={zone === one && <Icon name="check" />}
            onClick={() => setPrefs({ zone: one })}
          >
            {one === "local" ? `Local (${Intl.DateTimeFormat().resolvedOptions().timeZone})` : "UTC"}
          </Menu.Item>
        ))}
        <Menu.Label>Appearance</Menu.Label>
        {(["auto", "light", "dark"] as const).map((one) => (
          <Menu.Item
            key={one}
            closeMenuOnClick={false}
            rightSection={colorScheme === one && <Icon name="check" />}
            onClick={() => setColorScheme(one)}
          >
            {{ auto: "Same as the system", light: "Light", dark: "Dark" }[one]}
          </Menu.Item>
        ))}
        <Menu.Divider />
        {actor.startsWith("user/") && <Menu.Item onClick={() => setChangesPassword(true)}>Change password</Menu.Item>}
        <Menu.Item onClick={() => token.mutate()}>Token for the command line</Menu.Item>
        <Menu.Item component="a" href={`${BASE_PATH}/api/docs`}>
          API documentation
        </Menu.Item>
        <Menu.Item onClick={() => (hasUnsaved() ? setLeaving(true) : void leave())}>Log out</Menu.Item>
      </Menu.Dropdown>
      <Confirm
        open={isLeaving}
        title="Log out?"
        text="What you have not saved on this page is lost."
        verb="Log out"
        onClose={() => setLeaving(false)}
        onYes={leave}
      />
      {token.data && <LoginToken login={token.data} onClose={token.reset} />}
      {changesPassword && <ChangePassword user={personOf(actor)} onClose={() => setChangesPassword(false)} />}
    </Menu>
  );
}
