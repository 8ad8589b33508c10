package agena.interop;

import com.alibaba.fastjson2.JSONObject;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.rocketmq.common.MixAll;
import org.apache.rocketmq.tools.command.MQAdminStartup;

/** Runs mqadmin commands and returns their output. */
final class AdminTools extends MQAdminStartup {
    private AdminTools() {
    }

    /**
     * Request: `{"arguments": ["topicList", "-n", …]}`, and optionally a user ({@link Clients#signer}).
     * Runs one command at a time, because it replaces the standard output of the process.
     */
    static synchronized Object run(JSONObject request) {
        PrintStream output = System.out;
        PrintStream errors = System.err;
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        ByteArrayOutputStream complaints = new ByteArrayOutputStream();
        System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(complaints, true, StandardCharsets.UTF_8));
        try {
            main0(request.getList("arguments", String.class).toArray(new String[0]), Clients.signer(request));
        } finally {
            // The next command starts as in a new process.
            SUB_COMMANDS.clear();
            System.clearProperty(MixAll.NAMESRV_ADDR_PROPERTY);
            System.setOut(output);
            System.setErr(errors);
        }
        Map<String, Object> result = new LinkedHashMap<>();
        result.put("stdout", printed.toString(StandardCharsets.UTF_8));
        result.put("stderr", complaints.toString(StandardCharsets.UTF_8));
        return result;
    }
}
